using OvirtSpm.Contracts;

namespace OvirtSpm.Tests.Shared;

static class Refusals
{
    /// <summary>Asserts that a request is refused with a message that contains these words.</summary>
    public static async Task<Refusal> RefusedAsync(string words, Func<Task> ask)
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(ask);
        Assert.Contains(words, refusal.Message, StringComparison.Ordinal);
        return refusal;
    }

    public static Task<Refusal> RefusedAsync(string words, Task asked) => RefusedAsync(words, () => asked);

    public static async Task RefusedAsync(RefusalCode code, string words, Func<Task> ask) =>
        Assert.Equal(code, (await RefusedAsync(words, ask)).Code);
}
