namespace OvirtSpm.Tests.Shared;

/// <summary>Polls for something that another thread is about to do without any notification.</summary>
static class AsyncWait
{
    public static Task UntilAsync(Func<bool> hasHappened) => UntilAsync(() => Task.FromResult(hasHappened()));

    public static async Task UntilAsync(Func<Task<bool>> hasHappened)
    {
        var waiting = System.Diagnostics.Stopwatch.StartNew();
        while (!await hasHappened())
        {
            Assert.True(waiting.Elapsed < Hang.Limit, "It did not happen.");
            await Task.Delay(5);
        }
    }
}
