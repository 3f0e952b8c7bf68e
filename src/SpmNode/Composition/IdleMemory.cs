using OvirtSpm.Coordination;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>
/// Returns memory to the system after the start and after bulk work. Both need far more than an idle node, and nothing else releases it.
/// </summary>
static class IdleMemory
{
    const long QuietBytes = 16L << 20, LeastGrowthBytes = 6L << 20;

    /// <summary>By this time, the code that a node runs routinely has been compiled.</summary>
    static readonly TimeSpan Settled = TimeSpan.FromSeconds(25);

    public static Task ReleaseAsync(BackgroundLoops loops, CancellationToken stop)
    {
        WithGlibc(() => Libc.mallopt(Libc.M_ARENA_MAX, 1));
        var limit = 0L;
        return loops.EveryAsync("memory trimming", TimeSpan.Zero, TrimIfQuietAsync, stop);

        async Task TrimIfQuietAsync()
        {
            var allocated = GC.GetTotalAllocatedBytes();
            await Task.Delay(Settled, stop);
            // A collection briefly pauses the guests' NBD requests, so it waits until the node is quiet.
            if (limit == 0 || GC.GetTotalAllocatedBytes() - allocated < QuietBytes && Environment.WorkingSet > limit)
            {
                Trim();
                // The pause grows with the heap, so a node with a large one is trimmed more rarely.
                limit = Environment.WorkingSet + Math.Max(LeastGrowthBytes, GC.GetTotalMemory(forceFullCollection: false) / 2);
            }
        }
    }

    static void Trim()
    {
        AlignedBufferPool.Shared.Trim();
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        WithGlibc(() => Libc.malloc_trim(0));
    }

    static void WithGlibc(Func<int> call)
    {
        try
        {
            call();
        }
        catch (EntryPointNotFoundException)
        {
            // Other C libraries have no arena for each thread, and release memory by themselves.
        }
    }
}
