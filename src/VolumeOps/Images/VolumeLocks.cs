using System.Collections.Concurrent;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// In-memory locks on the volumes that this SPM is working on: exclusive to change a volume, shared to keep it unchanged.
/// </summary>
/// <remarks>The locks only serialize the operations of one SPM. The activation maps provide exclusion between hosts.</remarks>
sealed class VolumeLocks
{
    const int Exclusive = -1;

    readonly Dictionary<Guid, int> taken = [];
    readonly ConcurrentDictionary<Guid, SemaphoreSlim> turns = [];

    /// <summary>The volumes that are currently locked.</summary>
    public IReadOnlyList<Guid> Busy()
    {
        lock (taken)
        {
            return [.. taken.Keys];
        }
    }

    /// <exception cref="Refusal">Another operation has locked one of the volumes. No lock is acquired.</exception>
    public IDisposable Take(IEnumerable<Guid> volumes) => Take(volumes, exclusive: true);

    /// <summary>Acquires shared locks, which keep the volumes from being changed.</summary>
    public IDisposable Share(IEnumerable<Guid> volumes) => Take(volumes, exclusive: false);

    /// <summary>Waits until no other request is copying this template into the domain, because its result then serves both.</summary>
    public async Task<IDisposable> AwaitCopyTurnAsync(Guid template, CancellationToken stop) =>
        await turns.GetOrAdd(template, _ => new SemaphoreSlim(1)).EnterAsync(stop);

    Taken Take(IEnumerable<Guid> volumes, bool exclusive)
    {
        var mine = new Taken(this);
        lock (taken)
        {
            foreach (var volume in volumes)
            {
                var now = taken.GetValueOrDefault(volume);
                if (now == Exclusive || (exclusive && now != 0))
                {
                    mine.Release();
                    throw Refusal.Conflict(
                        $"volume {volume} is busy with another operation; try again in a moment. 'spm task list' shows the long ones.");
                }
                taken[volume] = exclusive ? Exclusive : now + 1;
                mine.Volumes.Add(volume);
            }
        }
        return mine;
    }

    sealed class Taken(VolumeLocks owner) : IDisposable
    {
        public List<Guid> Volumes { get; } = [];

        public void Dispose()
        {
            lock (owner.taken)
            {
                Release();
            }
        }

        public void Release()
        {
            foreach (var volume in Volumes)
            {
                if (owner.taken[volume] is Exclusive or 1)
                {
                    owner.taken.Remove(volume);
                }
                else
                {
                    owner.taken[volume]--;
                }
            }
            Volumes.Clear();
        }
    }
}
