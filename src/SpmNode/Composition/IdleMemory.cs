using OvirtSpm.Coordination;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>
/// Returns memory to the system after the start and after bulk work. Both need far more than an idle node, and nothing else releases it.
/// </summary>
static class IdleMemory
{
    const long QuietBytes = 16L << 20, GrowthBytes = 32L << 20;

    /// <summary>By this time, the code that a node runs routinely has been compiled.</summary>
    static readonly TimeSpan Settled = TimeSpan.FromSeconds(25);

    public static Task ReleaseAsync(BackgroundLoops loops, CancellationToken stop)
    {
        var trimmedTo = 0L;
        return loops.EveryAsync("memory trimming", TimeSpan.Zero, TrimIfQuietAsync, stop);

        async Task TrimIfQuietAsync()
        {
            var allocated = GC.GetTotalAllocatedBytes();
            await Task.Delay(Settled, stop);
            // A collection briefly pauses the guests' NBD requests, so it waits until the node is quiet.
            if (trimmedTo == 0 || GC.GetTotalAllocatedBytes() - allocated < QuietBytes && Environment.WorkingSet > trimmedTo + GrowthBytes)
            {
                Trim();
                trimmedTo = Environment.WorkingSet;
            }
        }
    }

    static void Trim()
    {
        AlignedBufferPool.Shared.Trim();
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
