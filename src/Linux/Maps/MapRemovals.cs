namespace OvirtSpm.Linux.Maps;

/// <summary>R47: runs each removal on its own thread, because the callers hold locks that other volumes need.</summary>
/// <remarks>A removal closes the devices below the map, and the last close of a device waits uninterruptibly for its reads.</remarks>
sealed class MapRemovals(TimeSpan limit)
{
    readonly Lock gate = new();
    readonly List<(string Uuid, Task Removal)> overdue = [];

    public IReadOnlyList<string> Stuck
    {
        get
        {
            lock (gate)
            {
                overdue.RemoveAll(one => one.Removal.IsCompleted);
                return overdue.ConvertAll(one => one.Uuid);
            }
        }
    }

    /// <exception cref="RemovalStuckException">The removal timed out, or an earlier removal of the same map is still stuck.</exception>
    public int Run(string uuid, Func<int> remove)
    {
        if (!Stuck.Contains(uuid))
        {
            var removal = Task.Factory.StartNew(remove, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            if (removal.Wait(limit))
            {
                return removal.Result;
            }
            lock (gate)
            {
                overdue.Add((uuid, removal));
            }
        }
        throw new RemovalStuckException(uuid);
    }
}
