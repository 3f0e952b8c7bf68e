namespace OvirtSpm.Storage.Files;

/// <summary>Reads all volumes for a new term.</summary>
static class TakeoverScan
{
    /// <summary>R27: each directory is one step, because the whole scan takes as long as the pool is large.</summary>
    public static async Task<FileTable> ReadAsync(FileDomain domain, PoolFence fence)
    {
        using var abandoned = new CancellationTokenSource();
        var scan = domain.Storage.VolumesAsync(abandoned.Token);
        while (!scan.IsCompleted)
        {
            if (fence.ClosedBecause is { } why)
            {
                abandoned.Cancel();
                throw Refusal.NotLeader(why);
            }
            using var step = fence.Enter();
            await Task.WhenAny(scan, domain.Storage.Cache!.NextRead);
        }
        return await scan;
    }
}
