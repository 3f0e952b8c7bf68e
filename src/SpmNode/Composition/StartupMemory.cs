using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>Gives back the memory that starting took: compiling needs far more than a node at rest, and nobody else asks for it back.</summary>
static class StartupMemory
{
    /// <summary>Everything has been compiled by then that a node needs every second.</summary>
    static readonly TimeSpan Settled = TimeSpan.FromSeconds(25);

    public static async Task GiveBackAsync(CancellationToken stop)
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
            // Another C library gives back by itself.
        }
    }
}
