using OvirtSpm.Linux.Maps;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;

namespace OvirtSpm.Storage.Block.Activation.Mapped;

/// <summary>The kernel's maps of a domain's volumes on this machine.</summary>
/// <param name="mapsNew">What is activated from now on is mapped; else only what is found mapped and open stays so.</param>
sealed class VolumeMaps(IDeviceMapper mapper, bool mapsNew, TimeProvider clock)
{
    public bool MapsNew => mapsNew;

    /// <summary>Writes behind the end of what is activated from now on wait for space; else they fail, and the guest pauses.</summary>
    public bool HoldsNew { get; init; }

    /// <summary>A volume that a map does not suit is served on a socket instead of being refused.</summary>
    public bool IsOptional { get; init; }

    public IEnumerable<WarningReply> Warnings =>
        mapper.StuckRemovals.Select(uuid => new WarningReply(WarningReply.Bad, RemovalStuckException.Describe(uuid)));

    public bool Has(VolumeGroup group, LogicalVolume volume) => Find(group, volume) is not null;

    /// <summary>Is it to be mapped, or does a guest of a former life of this node have it open as a map?</summary>
    public bool Wants(VolumeGroup group, LogicalVolume volume, bool suits) =>
        (mapsNew && (suits || !IsOptional)) || !TailRemoval.TryRemove(mapper, MapIdentity.Of(group, volume))
        || Find(group, volume) is { OpenCount: > 0 };

    /// <summary>As <see cref="Open"/>, on a thread that udev, or a device that does not answer, may keep waiting.</summary>
    /// <param name="isThin">It has a guest's map also when it has grown to its full size: that path stands in the guest's configuration.</param>
    /// <param name="writtenBytes">Behind as many bytes nothing of the volume is in use. Asked only while nobody has it open.</param>
    /// <param name="mayTurn">It lies below another volume, and a merge may write it while its guest runs.</param>
    public Task<IMappedVolume> OpenAsync(
        VolumeGroup group, LogicalVolume volume, SegmentTable table, long maximumBytes, bool readOnly, bool isThin, TailOptions tail, Func<ValueTask<long>> writtenBytes,
        bool mayTurn = false) => Task.Run(async () =>
    {
        var identity = MapIdentity.Of(group, volume);
        try
        {
            // One that nobody has open is made again.
            var isOpen = !TailRemoval.TryRemove(mapper, identity);
            mayTurn |= isOpen && TailStack.WasStandby(mapper, identity);
            // Whoever has the volume's own map open goes on with that.
            bool CanAddTail() => isThin && mapper.Find(identity.Uuid) is not { OpenCount: > 0 };
            var expectsWrites = !readOnly || mayTurn;
            var holds = HoldsNew && mapsNew && expectsWrites && (isOpen || CanAddTail());
            if (mayTurn && !readOnly)
            {
                // A former life ended between the change of its entry and that of its map.
                MappedVolume.Turn(mapper, identity.Uuid, readOnly: false);
            }
            var own = Open(identity, table, maximumBytes, readOnly);
            if (!isOpen && !holds)
            {
                return own;
            }
            var stack = isOpen
                ? TailStack.Restore(
                    mapper, identity, table.AllocatedBytes, maximumBytes, holds ? group.ExtentSizeBytes : null, tail.NominalBytes)
                    ?? throw Refusal.Conflict($"cannot activate volume {volume.Name}: it is held by device-mapper maps that this node did "
                        + "not create. Stop the program that uses them, then remove them with 'dmsetup remove'.")
                : TailStack.Make(
                    mapper, identity, table.AllocatedBytes,
                    table.AllocatedBytes < maximumBytes && !readOnly ? await writtenBytes() : maximumBytes,
                    maximumBytes, group.ExtentSizeBytes, readOnly, tail.NominalBytes);
            var guest = mapper.Find(TailLayers.GuestOf(identity).Uuid) ?? throw new IOException("another program removed it immediately");
            return (IMappedVolume)new TailedVolume(mapper, own, stack, mapper.MakeNode(guest), tail, clock);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"cannot map volume {volume.Name}: {failed.Message}");
        }
    });

    /// <summary>R43: for a map that was left by an earlier run of this node, which may have missed a relocation.</summary>
    public Task RelocateAsync(VolumeGroup group, LogicalVolume volume, SegmentTable table) =>
        Task.Run(() => MappedVolume.Relocate(mapper, MapIdentity.Of(group, volume).Uuid, table));

    /// <summary>Behind its entry on the LUN (R10): makes the map, mends one, or takes over one that is right.</summary>
    /// <exception cref="Refusal">It is open as something else, or the kernel refused.</exception>
    MappedVolume Open(MapIdentity identity, SegmentTable table, long maximumBytes, bool readOnly)
    {
        var wanted = MapTable.Of(table);
        var plan = MapPlan.For(mapper.Find(identity.Uuid), identity.Name, wanted, readOnly);
        if (plan is MapPlan.Refuse refuse)
        {
            throw Refusal.Conflict($"cannot activate volume {identity.Volume}: {refuse.Why}.");
        }
        if (plan is MapPlan.Make)
        {
            mapper.Create(identity.Name, identity.Uuid);
        }
        if (plan is not MapPlan.Keep)
        {
            mapper.Load(identity.Uuid, wanted, readOnly);
            mapper.Resume(identity.Uuid);
        }
        var path = mapper.MakeNodes(mapper.Find(identity.Uuid) ?? throw new IOException("another program removed it immediately"),
            identity.Group, identity.Volume);
        return new MappedVolume(mapper, identity, path, table, maximumBytes, readOnly, clock);
    }

    /// <summary>Whatever is left of a map that no activation of this node stands behind goes; LVM's own stay where nothing is mapped by us.</summary>
    /// <returns>False: somebody has it open.</returns>
    public bool TryRelease(VolumeGroup group, LogicalVolume volume)
    {
        var identity = MapIdentity.Of(group, volume);
        if (!TailRemoval.TryRemove(mapper, identity))
        {
            // R17, R31: no activation of this node lets go on what waits there.
            TailStack.FailAll(mapper, identity.Uuid);
            return false;
        }
        if (!mapsNew)
        {
            return Find(group, volume) is not { OpenCount: > 0 };
        }
        if (!mapper.Remove(identity.Uuid))
        {
            return false;
        }
        mapper.RemoveNodes(identity.Name, identity.Group, identity.Volume);
        return true;
    }

    /// <summary>R17, R31: no activation of this node lets go on what waits behind the volume's end.</summary>
    public void FailWaiting(VolumeGroup group, LogicalVolume volume) => TailStack.FailAll(mapper, MapIdentity.Of(group, volume).Uuid);

    /// <summary>A former life of this node may have left writes that wait.</summary>
    public bool HasHolds(LvmUuid group) =>
        mapper.List().Any(uuid => TailLayers.IsHold(uuid) && uuid.StartsWith(LvmDeviceName.UuidsOf(group), StringComparison.Ordinal));

    /// <summary>R11: of a slot that nobody here holds: is its volume open as a map? One that is not goes.</summary>
    public bool StillMaps(VolumeGroup group, int slot) =>
        group.LogicalVolumes.Any(volume => VolumeTags.Parse(volume.Tags, out _).Slot == slot
            && !UnlessStuck(() => TryRelease(group, volume)));

    /// <summary>Maps of the domain that no entry of this machine covers: a host that was confirmed dead, a volume that is gone, or lvchange.</summary>
    /// <remarks>An open one is cut off only if it lies where its volume does not. An administrator's <c>lvchange -ay</c> is named and left alone.</remarks>
    /// <param name="isCovered">Volumes with an entry on the LUN.</param>
    /// <param name="tableOf">Where a volume lies; null when this host does not see that.</param>
    /// <returns>What was found, for people.</returns>
    public IReadOnlyList<string> Sweep(VolumeGroup group, Func<LogicalVolume, bool> isCovered, Func<LogicalVolume, SegmentTable?> tableOf)
    {
        var notes = new List<string>();
        foreach (var uuid in mapper.List())
        {
            if (!LvmDeviceName.TryParse(uuid, group.Uuid, out var found))
            {
                continue;
            }
            var volume = group.LogicalVolumes.FirstOrDefault(lv => lv.Uuid == found);
            var isExpected = volume is not null && (SpecialVolumes.IsSpecial(volume.Name) || isCovered(volume));
            if (isExpected || mapper.Find(uuid) is not { } map)
            {
                continue;
            }
            // R17: no activation of this node stands behind it who could let what waits go on.
            TailStack.FailAll(mapper, uuid);
            var identity = new MapIdentity(uuid, map.Name, group.Name, volume?.Name ?? "");
            if (UnlessStuck(() => TailRemoval.TryRemove(mapper, identity) && mapper.Remove(uuid)))
            {
                notes.Add($"map {map.Name} removed: the activation map on the LUN does not list its volume");
            }
            else if (volume is not null && tableOf(volume) is { } table && MapTable.IsPrefix(map.Live, MapTable.Of(table)))
            {
                notes.Add($"volume {volume.Name} is mapped and open here, but not marked active on the LUN, "
                    + "so other hosts do not know that it is in use. Stop the program that uses it");
            }
            else
            {
                // R11: whoever has it open writes into extents that are not this volume's any more.
                MappedVolume.CutOff(mapper, uuid);
                TailStack.CutOff(mapper, uuid);
                notes.Add($"map {map.Name} was open, but its extents no longer belong to its volume: all I/O to it fails from now on");
            }
        }
        return notes;
    }

    /// <summary>R47: a stuck map counts as open, so that a pass over all volumes reaches the others.</summary>
    static bool UnlessStuck(Func<bool> remove)
    {
        try
        {
            return remove();
        }
        catch (RemovalStuckException)
        {
            return false;
        }
    }

    MapState? Find(VolumeGroup group, LogicalVolume volume) => mapper.Find(LvmDeviceName.UuidOf(group.Uuid, volume.Uuid));
}
