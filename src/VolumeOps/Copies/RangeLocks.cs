namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Runs the requests for overlapping ranges one after another, in the order of their arrival.</summary>
sealed class RangeLocks
{
    readonly List<Held> held = [];

    /// <param name="end">The first position after the range.</param>
    public async Task<IDisposable> LockAsync(long start, long end)
    {
        var mine = new Held(this, start, end);
        List<Task> earlier;
        lock (held)
        {
            earlier = [.. held.Where(other => other.Overlaps(start, end)).Select(other => other.Released)];
            held.Add(mine);
        }
        await Task.WhenAll(earlier);
        return mine;
    }

    sealed class Held(RangeLocks locks, long start, long end) : IDisposable
    {
        readonly TaskCompletionSource released = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Released => released.Task;

        public bool Overlaps(long otherStart, long otherEnd) => start < otherEnd && otherStart < end;

        public void Dispose()
        {
            lock (locks.held)
            {
                locks.held.Remove(this);
            }
            released.TrySetResult();
        }
    }
}
