using System.Collections.Concurrent;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Coordination;

/// <summary>Keeps what this host has read from the storage, until its writer announces a change. Any thread may use it.</summary>
/// <remarks>Each value is kept with the announcements that were on the storage before it was read, and so is valid by itself.</remarks>
/// <param name="changedBetween">Returns the keys that were announced from an earlier state to a later one; null if any may differ.</param>
sealed class ChangeCache<TState, TValue>(Func<TState, TState, IReadOnlySet<int>?> changedBetween) where TState : class
{
    readonly ConcurrentDictionary<Guid, (TState State, TValue Value)> kept = [];

    /// <summary>Drops the values that may have changed, and those that are no longer wanted.</summary>
    /// <param name="now">Null if a writer announces nothing.</param>
    /// <returns>The other values.</returns>
    public Dictionary<Guid, TValue> Confirm(TState? now, IReadOnlySet<Guid> wanted)
    {
        Dictionary<Guid, TValue> unchanged = [];
        Dictionary<TState, IReadOnlySet<int>?> changedSince = new(ReferenceEqualityComparer.Instance);
        foreach (var entry in kept)
        {
            var (state, value) = entry.Value;
            if (!changedSince.TryGetValue(state, out var changed))
            {
                changed = now is null ? null : changedBetween(state, now);
                changedSince[state] = changed;
            }
            if (changed is null || changed.Contains(SlotChanges.KeyOf(entry.Key)) || !wanted.Contains(entry.Key))
            {
                kept.TryRemove(entry);
                continue;
            }
            unchanged[entry.Key] = value;
            kept.TryUpdate(entry.Key, (now!, value), entry.Value);
        }
        return unchanged;
    }

    /// <param name="before">The announcements that were on the storage before the value was read.</param>
    public void Keep(TState? before, Guid id, TValue value)
    {
        if (before is not null)
        {
            kept[id] = (before, value);
        }
    }

    public void Forget(Guid id) => kept.TryRemove(id, out _);

    /// <summary>Drops a value unless a direct read has just confirmed it.</summary>
    public void ForgetUnless(Guid id, Predicate<TValue> isConfirmed)
    {
        if (kept.TryGetValue(id, out var entry) && !isConfirmed(entry.Value))
        {
            Forget(id);
        }
    }
}
