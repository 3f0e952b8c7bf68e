using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>
/// Returns startup memory to the system. JIT compilation needs far more than an idle node, and nothing else would release it.
/// </summary>
static class StartupMemory
{
    /// <summary>By this time, the code that a node runs routinely has been compiled.</summary>
    static readonly TimeSpan Settled = TimeSpan.FromSeconds(25);

    public static async Task ReleaseAsync(CancellationToken stop)
    {
        await Task.Delay(Settled, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (stop.IsCancellationRequested)
        {
            return;
        }
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        try
        {
            Libc.malloc_trim(0);
        }
        catch (EntryPointNotFoundException)
        {
            // malloc_trim is specific to glibc; other C libraries release memory by themselves.
        }
    }
}
