namespace OvirtSpm.Tests.Doubles;

/// <summary>For things that happen on other threads soon and tell nobody: looks until they have.</summary>
internal static class AsyncWait
{
    public static async Task UntilAsync(Func<bool> happened)
    {
        for (var waiting = System.Diagnostics.Stopwatch.StartNew(); !happened();)
        {
            Assert.True(waiting.Elapsed < Hang.Limit, "It did not happen.");
            await Task.Delay(5);
        }
    }
}
