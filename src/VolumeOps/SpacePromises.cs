namespace OvirtSpm.VolumeOps;

/// <summary>The size to which a volume can grow once an unfinished change completes.</summary>
/// <param name="Parent">A volume that becomes read-only as a result, and so stops growing; empty for none.</param>
readonly record struct SpacePromise(Guid Volume, long Bytes, Guid Parent);

/// <summary>The unfinished changes that count against the over-commit limit of a shared domain.</summary>
sealed class SpacePromises
{
    readonly List<SpacePromise> pending = [];

    /// <summary>Sums the sizes to which the volumes can grow. Parents and templates count with their allocated size.</summary>
    public static long TotalBytes(
        IReadOnlyCollection<VolumeInfo> volumes, Func<VolumeInfo, long> maxBytes, IReadOnlyList<SpacePromise> promises)
    {
        var parents = volumes.Select(volume => volume.Parent).Concat(promises.Select(promise => promise.Parent)).ToHashSet();
        var promised = promises.AggregateBy(promise => promise.Volume, 0L, (most, promise) => Math.Max(most, promise.Bytes)).ToDictionary();
        var total = 0L;
        foreach (var volume in volumes)
        {
            var isFixed = parents.Contains(volume.Uuid) || volume.Slot?.Role == VolumeRole.Shared;
            var bytes = isFixed ? volume.AllocatedBytes : Math.Max(volume.AllocatedBytes, maxBytes(volume));
            total += promised.Remove(volume.Uuid, out var future) ? Math.Max(bytes, future) : bytes;
        }
        // The remaining promises are for volumes that do not exist yet.
        return total + promised.Values.Sum();
    }

    /// <summary>Records a promise until the result is disposed.</summary>
    /// <param name="check">Receives the promises without and with the new one, and throws to refuse it. Checks are serialized.</param>
    public IDisposable Add(SpacePromise promise, Action<IReadOnlyList<SpacePromise>, IReadOnlyList<SpacePromise>> check)
    {
        lock (pending)
        {
            check(pending, [.. pending, promise]);
            pending.Add(promise);
        }
        return new Entry(pending, promise);
    }

    sealed class Entry(List<SpacePromise> pending, SpacePromise promise) : IDisposable
    {
        public void Dispose()
        {
            lock (pending)
            {
                pending.Remove(promise);
            }
        }
    }
}
