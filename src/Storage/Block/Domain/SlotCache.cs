using System.Runtime.CompilerServices;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R54: the slots that this host has read. Each use first reads from the LUN which of them the SPM has changed.</summary>
/// <remarks>
/// A reading belongs to one LV, and is kept only once that LV is complete. The SPM therefore need not announce what it writes to a free
/// slot or for a new volume. Any thread may read.
/// </remarks>
sealed class SlotCache(PoolDomain domain)
{
    static readonly ConditionalWeakTable<VolumeGroup, List<SlotOwner>> Owners = [];

    Known? known;

    /// <summary>Returns the current slots of all volumes in the metadata, which the caller has just read.</summary>
    /// <returns>The same object for as long as the metadata and the slots stay the same.</returns>
    /// <param name="rereadAll">Reads even the unchanged slots, which reveals damage and the writes of other programs.</param>
    public async Task<IReadOnlyDictionary<int, SlotReading>> ReadAsync(VolumeGroup group, bool rereadAll)
    {
        var before = Volatile.Read(ref known);
        var changes = await ReadChangesAsync(group);
        var changed = before is null || rereadAll ? null : changes?.Since(before.Changes);
        if (changed is { Count: 0 } && ReferenceEquals(before!.Group, group) && before.Readings.Count == before.Slots.Count)
        {
            return before.Slots;
        }
        var owners = Owners.GetValue(group, static text => [.. OwnersIn(text)]);
        Dictionary<int, SlotReading> slots = [];
        HashSet<int> unknown = [];
        foreach (var owner in owners)
        {
            if (changed?.Contains(owner.Slot) == false && before!.Readings.TryGetValue(owner, out var reading))
            {
                slots[owner.Slot] = reading;
            }
            else
            {
                unknown.Add(owner.Slot);
            }
        }
        foreach (var (slot, reading) in await new SlotStore(domain.Slots, domain.Uuid).ReadAsync(unknown))
        {
            slots[slot] = reading;
        }
        // The slot that was announced last is read every time. If it is as before, the callers need not join all volumes again.
        if (ReferenceEquals(before?.Group, group) && slots.All(slot => slot.Value == before!.Slots[slot.Key]))
        {
            slots = before!.Slots;
        }
        // A damaged slot is read every time, because a repair announces nothing.
        var kept = owners.Where(owner => owner.IsComplete && slots[owner.Slot].Slot is not null).Distinct();
        var isDistinct = owners.Count == slots.Count;
        var after = changes is null ? null
            : new Known(changes, kept.ToDictionary(owner => owner, owner => slots[owner.Slot]), isDistinct ? group : null, slots);
        // Each state is valid by itself, but a concurrent call must not discard what a complete read has found.
        if (Interlocked.CompareExchange(ref known, after, before) != before && rereadAll)
        {
            Volatile.Write(ref known, after);
        }
        return slots;
    }

    /// <returns>Null if the last SPM announces no changes: it is interim, or is another program.</returns>
    async Task<SlotChanges?> ReadChangesAsync(VolumeGroup group)
    {
        var sector = new byte[domain.SectorSize];
        await domain.Spm.ReadAsync(SpmLayout.SlotChangesOffsetBytes, sector);
        SlotChanges.TryParse(sector, domain.Superblock.Pool, out var changes);
        return changes?.Epoch == group.Epoch ? changes : null;
    }

    static IEnumerable<SlotOwner> OwnersIn(VolumeGroup group) =>
        from lv in @group.LogicalVolumes
        let tags = VolumeTags.Parse(lv.Tags, out _)
        where tags.Slot is not null
        select new SlotOwner(tags.Slot!.Value, lv.Uuid, !tags.Initializing);

    readonly record struct SlotOwner(int Slot, LvmUuid Lv, bool IsComplete);

    /// <param name="Changes">The record that was on the LUN before the readings were made or confirmed.</param>
    /// <param name="Group">The metadata for which <paramref name="Slots"/> was the answer; null if two of its LVs share a slot.</param>
    sealed record Known(
        SlotChanges Changes, Dictionary<SlotOwner, SlotReading> Readings, VolumeGroup? Group, Dictionary<int, SlotReading> Slots);
}
