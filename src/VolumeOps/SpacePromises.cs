using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps;

/// <summary>The over-commit rule: an operation is judged by its final state, together with those of the unfinished operations.</summary>
sealed class SpacePromises
{
    readonly List<SpacePromise> pending = [];

    public delegate PoolSpace SpaceWith(IReadOnlyList<SpacePromise> promises);

    /// <summary>Sums what the volumes can grow to. Read-only ones count with their allocation, temporary ones not at all.</summary>
    public static long TotalBytes(
        IReadOnlyCollection<VolumeInfo> volumes, Func<VolumeInfo, long> maxBytes, IReadOnlyList<SpacePromise> promises)
    {
        var readOnly = volumes.Select(volume => volume.Parent).Concat(promises.Select(promise => promise.ReadOnly)).ToHashSet();
        var deleted = promises.SelectMany(promise => promise.Deleted).ToHashSet();
        var promised = promises.AggregateBy(promise => promise.Volume, 0L, (most, promise) => Math.Max(most, promise.Bytes)).ToDictionary();
        var total = 0L;
        foreach (var volume in volumes.Where(volume => !deleted.Contains(volume.Uuid) && !IsTemporary(volume)))
        {
            var isFixed = readOnly.Contains(volume.Uuid) || volume.Slot?.Role == VolumeRole.Shared || volume.Slot?.IsSnapshot() == true;
            var bytes = isFixed ? volume.AllocatedBytes : Math.Max(volume.AllocatedBytes, maxBytes(volume));
            total += promised.Remove(volume.Uuid, out var future) ? Math.Max(bytes, future) : bytes;
        }
        // The remaining promises are for volumes that do not exist yet.
        return total + promised.Values.Sum();
    }

    /// <summary>Refuses a change that raises the total and leaves it above the limit. Any other change passes.</summary>
    /// <param name="finalBytes">The total with the change.</param>
    /// <param name="what">What is not done, such as "volume X was not created".</param>
    public static void Check(PoolSpace now, long finalBytes, string what)
    {
        if (now.PromiseLimitBytes is { } limit && finalBytes > limit && finalBytes > now.PromisedBytes)
        {
            throw Refusal.NoSpace(
                $"{what}: the volumes of this pool can grow to {SizeText.Format(now.PromisedBytes)}, or {SizeText.Format(finalBytes)} with "
                + $"this change; an over-commit of {now.Rules.OvercommitPercent} % of {SizeText.Format(now.SizeBytes)} allows "
                + $"{SizeText.Format(limit)}. Delete volumes, enlarge the pool, or raise the limit with 'spm domain set --overcommit'.");
        }
    }

    /// <summary>Checks a promise, and counts it until the result is disposed. Checks are serialized.</summary>
    /// <param name="read">Reads the volumes once, and returns a function that gives the pool's space with some promises.</param>
    /// <exception cref="Refusal">The over-commit limit does not allow it.</exception>
    public IDisposable Add(SpacePromise promise, SpaceTags rules, Func<SpaceWith> read, string what)
    {
        lock (pending)
        {
            if (rules.OvercommitPercent is not null)
            {
                var spaceWith = read();
                Check(spaceWith(pending), spaceWith([.. pending, promise]).PromisedBytes, what);
            }
            pending.Add(promise);
        }
        return new Entry(pending, promise);
    }

    static bool IsTemporary(VolumeInfo volume) =>
        volume.Mark?.Kind == LiveKind.Spare || volume.Slot?.IsSnapshot() == true && volume.Slot.IsTemporary();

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
