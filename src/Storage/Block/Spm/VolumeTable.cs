using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>The SPM's view of its volumes: the committed volume group and a cache of the slots.</summary>
/// <remarks>The slots are loaded at the takeover; after that, only the SPM writes them. Any thread may read.</remarks>
sealed class VolumeTable
{
    readonly PoolDomain domain;
    readonly PoolWorker worker;
    readonly PoolFence fence;
    readonly ConcurrentDictionary<int, SlotReading> slots;
    readonly HashSet<int> reserved = [];
    readonly Lock guard = new();
    readonly SemaphoreSlim changing = new(1);
    volatile CachedView? cached;
    SlotChanges changes;
    int slotReads;

    VolumeTable(PoolDomain domain, PoolWorker worker, PoolFence fence, IEnumerable<KeyValuePair<int, SlotReading>> slots)
    {
        (this.domain, this.worker, this.fence) = (domain, worker, fence);
        changes = new SlotChanges(domain.Superblock.Pool, fence.Epoch, Count: 0, Recent: []);
        this.slots = new ConcurrentDictionary<int, SlotReading>(slots);
    }

    public VolumeGroup Group => worker.Current;

    public static async Task<VolumeTable> LoadAsync(PoolDomain domain, PoolWorker worker, PoolFence fence)
    {
        var facts = worker.Current.LogicalVolumes.Select(DomainView.Facts);
        var slots = await new SlotStore(domain.Slots, domain.Uuid).ReadAsync(VolumeCatalogue.TakenSlots(facts));
        return new VolumeTable(domain, worker, fence, slots);
    }

    /// <summary>R54: tells the hosts that this term announces its changes, so that they can keep the slots that they read.</summary>
    public async Task AnnounceTermAsync() =>
        await (fence.Issue(() => domain.Spm.WriteAsync(SpmLayout.SlotChangesOffsetBytes, ChangesSector())) ?? ValueTask.CompletedTask);

    public DomainView View()
    {
        while (true)
        {
            var (group, reads) = (Group, Volatile.Read(ref slotReads));
            if (cached is { } last && ReferenceEquals(last.View.Group, group) && last.SlotReads == reads)
            {
                return last.View;
            }
            var volumes = VolumeCatalogue.Join(domain.Uuid, group.LogicalVolumes.Select(DomainView.Facts), slots.GetValueOrDefault);
            if (!volumes.Any(volume => IsTorn(volume, group)))
            {
                return (cached = new(new DomainView(domain, group, volumes), reads)).View;
            }
        }
    }

    /// <summary>Finds one volume. A whole uuid is looked up directly, so that an extend does not cost a walk over all volumes.</summary>
    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public VolumeInfo Find(string reference) =>
        Guid.TryParseExact(reference, "D", out var uuid) && Find(uuid) is { } volume ? volume : View().Find(reference);

    public VolumeInfo? Find(Guid volume)
    {
        while (true)
        {
            var group = Group;
            if (group.Find(volume.ToString()) is not { } lv)
            {
                return null;
            }
            var joined = Join(group, lv);
            if (!IsTorn(joined, group))
            {
                // This layer's name depends on the layers above it, so the full view is needed.
                return joined.Slot?.Role == VolumeRole.Internal
                    && (joined.ImpliedDescription is not null || OvirtNames.IsNamedByOvirt(joined)) ? View().Find(volume) : joined;
            }
        }
    }

    /// <summary>Reserves the first slot that is not used by a volume or a running creation.</summary>
    /// <remarks>
    /// R48: slots in an activation map are skipped, too, because a host may have died between writing its entry and committing its volume.
    /// </remarks>
    public async Task<int> ReserveSlotAsync(ActivationMaps maps)
    {
        var listed = (await maps.ReadAllAsync()).ListedSlots;
        lock (guard)
        {
            var taken = VolumeCatalogue.TakenSlots(Group.LogicalVolumes.Select(DomainView.Facts)).Concat(reserved).Concat(listed);
            var slot = SlotGeometry.FirstFree(taken)
                ?? throw Refusal.NoSpace(
                    $"the domain has {SlotGeometry.MaximumVolumes} volumes, the maximum that its volume 'leases' has room for. " +
                    "Delete some, or use another domain.");
            reserved.Add(slot);
            return slot;
        }
    }

    /// <summary>Reserves the slot unless a volume or a running creation uses it.</summary>
    public bool TryReserveSlot(int slot)
    {
        lock (guard)
        {
            return !VolumeCatalogue.TakenSlots(Group.LogicalVolumes.Select(DomainView.Facts)).Contains(slot) && reserved.Add(slot);
        }
    }

    public void ReleaseSlot(int slot)
    {
        lock (guard)
        {
            reserved.Remove(slot);
        }
    }

    /// <summary>Reads one slot again after it was written.</summary>
    public async Task RefreshSlotAsync(int slot)
    {
        using var turn = await changing.EnterAsync();
        await ReadSlotAsync(slot);
    }

    /// <summary>Rereads, changes and writes a slot, so that changes made since the volume was looked up are preserved.</summary>
    public async Task ChangeSlotAsync(int slot, Guid volume, Func<VolumeSlot, VolumeSlot> change)
    {
        using var turn = await changing.EnterAsync();
        await ReadSlotAsync(slot);
        var now = slots[slot].Slot ?? throw Refusal.Conflict(
            $"slot {slot} of volume {volume} is no longer valid; 'spm domain check --domain PATH' shows why.");
        await WriteSlotAsync(slot, volume, change(now));
        await ReadSlotAsync(slot);
    }

    /// <summary>R54: announces the change, and then makes it. Changes never overlap, so only the last one can be incomplete.</summary>
    async Task WriteSlotAsync(int slot, Guid volume, VolumeSlot text)
    {
        try
        {
            changes = changes.With(slot);
            await new FencedArea(domain.Spm, fence).WriteAsync(SpmLayout.SlotChangesOffsetBytes, ChangesSector());
            await new SlotStore(new FencedArea(domain.Slots, fence), domain.Uuid).WriteAsync(slot, volume, text);
        }
        catch (IOException failed)
        {
            // R6: the failed write may still land, after later changes and unnoticed by the hosts.
            fence.Close($"slot {slot} could not be changed: {failed.Message}");
            throw;
        }
    }

    byte[] ChangesSector()
    {
        var sector = new byte[domain.SectorSize];
        changes.Format(sector);
        return sector;
    }

    async Task ReadSlotAsync(int slot)
    {
        slots[slot] = await new SlotStore(domain.Slots, domain.Uuid).ReadAsync(slot);
        Interlocked.Increment(ref slotReads);
    }

    sealed record CachedView(DomainView View, int SlotReads);

    VolumeInfo Join(VolumeGroup group, LogicalVolume lv) =>
        VolumeCatalogue.Join(domain.Uuid, Lineage(group, lv).Select(DomainView.Facts), slots.GetValueOrDefault).FirstOrDefault(volume => volume.Name == lv.Name)
            ?? throw Refusal.Invalid($"'{lv.Name}' is a special volume of the domain; it is not a virtual disk.");

    /// <summary>
    /// Whether the volume's problems may come from joining an outdated LV with a newer slot. For example, a raw disk that has just grown
    /// would appear to have a truncated LV.
    /// </summary>
    bool IsTorn(VolumeInfo joined, VolumeGroup group) => joined.Problems.Count > 0 && !ReferenceEquals(Group.Find(joined.Name), group.Find(joined.Name));

    /// <summary>
    /// The volume and all volumes that it depends on, which chain validation needs. During a merge, the slot and the tag may name different
    /// parents, so both are followed.
    /// </summary>
    List<LogicalVolume> Lineage(VolumeGroup group, LogicalVolume lv)
    {
        var lineage = new List<LogicalVolume> { lv };
        for (var at = 0; at < lineage.Count; at++)
        {
            var tags = VolumeTags.Parse(lineage[at].Tags, out _);
            var inSlot = tags.Slot is { } slot && slots.TryGetValue(slot, out var reading) ? reading.Slot?.Parent : null;
            foreach (var parent in new[] { tags.Parent, inSlot, tags.PartOf }.OfType<Guid>().Select(parent => group.Find(parent.ToString())).OfType<LogicalVolume>())
            {
                if (!lineage.Contains(parent))
                {
                    lineage.Add(parent);
                }
            }
        }
        return lineage;
    }
}
