namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>Tracks a share's reads, so that a caller can tell a long scan from one that hangs at a single directory.</summary>
sealed class PendingReads(TimeProvider clock)
{
    public static readonly TimeSpan StuckAfter = TimeSpan.FromSeconds(10);

    readonly Lock gate = new();
    readonly LinkedList<long> startedAt = [];

    public bool AreAdvancing
    {
        get
        {
            lock (gate)
            {
                return startedAt.First is { } oldest && clock.GetElapsedTime(oldest.Value) < StuckAfter;
            }
        }
    }

    public async Task<T> TrackAsync<T>(Task<T> read)
    {
        LinkedListNode<long> entry;
        lock (gate)
        {
            entry = startedAt.AddLast(clock.GetTimestamp());
        }
        try
        {
            return await read;
        }
        finally
        {
            lock (gate)
            {
                startedAt.Remove(entry);
            }
        }
    }
}
