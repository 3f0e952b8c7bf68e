using OvirtSpm.Linux.Maps;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Storage.Block.Activation.Mapped.Tail;

namespace OvirtSpm.Storage.Block.Activation.Mapped;

/// <summary>Manages the device-mapper maps of a domain's volumes on this host.</summary>
/// <param name="mapsNew">New activations use device-mapper. If false, only volumes that are found mapped and open keep using it.</param>
sealed class VolumeMaps(IDeviceMapper mapper, bool mapsNew, TimeProvider clock)
{
    readonly TailPoller poller = new(clock);

    public bool MapsNew => mapsNew;

    /// <summary>New activations hold writes beyond the end (<c>--tail</c>). If false, such writes fail and the guest pauses.</summary>
    public bool HoldsNew { get; init; }

    /// <summary>A volume that is unsuitable for device-mapper is served over NBD instead of being refused.</summary>
    public bool IsOptional { get; init; }

    /// <summary>Before Linux 6.4, the <c>error</c> table of a tail (R14) turns discards off for every map above it.</summary>
    public bool DropsTrims => MapsNew && HoldsNew && Environment.OSVersion.Version < new Version(6, 4);

    public IEnumerable<WarningReply> Warnings =>
        mapper.StuckRemovals.Select(uuid => new WarningReply(WarningReply.Bad, RemovalStuckException.Describe(uuid)));

    public bool Has(VolumeGroup group, LogicalVolume volume) => Find(group, volume) is not null;

    /// <summary>
    /// Whether to use device-mapper for a volume: by configuration, or because its map is already open. May remove unused tail maps.
    /// </summary>
    public bool Wants(VolumeGroup group, LogicalVolume volume, bool suits) =>
        (mapsNew && (suits || !IsOptional)) || !TailRemoval.TryRemove(mapper, MapIdentity.Of(group, volume))
        || Find(group, volume) is { OpenCount: > 0 };

    /// <summary>
    /// Runs <see cref="Open"/> and sets up the tail maps, on a worker thread, because udev or an unresponsive device can block.
    /// </summary>
    /// <param name="isThin">
    /// The volume gets a guest's map even at its full size, because the guest's configuration refers to that path.
    /// </param>
    /// <param name="writtenBytes">Finds the end of the data in use. Called only while no program has the volume open.</param>
    /// <param name="mayBecomeWritable">The volume may become writable while its guest runs, through a merge or a migration.</param>
    public Task<IMappedVolume> OpenAsync(
        VolumeGroup group, LogicalVolume volume, SegmentTable table, long maximumBytes, bool readOnly, bool isThin, TailOptions tail, Func<ValueTask<long>> writtenBytes,
        bool mayBecomeWritable = false) => Task.Run(async () =>
    {
        var identity = MapIdentity.Of(group, volume);
        try
        {
            // A tail stack that is not open is removed, and recreated below if needed.
            var isOpen = !TailRemoval.TryRemove(mapper, identity);
            mayBecomeWritable |= isOpen && TailStack.WasStandby(mapper, identity);
            // Add no tail stack if a program has the volume's own map open, because it keeps using that map.
            bool CanAddTail() => isThin && mapper.Find(identity.Uuid) is not { OpenCount: > 0 };
            var expectsWrites = !readOnly || mayBecomeWritable;
            var holds = HoldsNew && mapsNew && expectsWrites && (isOpen || CanAddTail());
            if (mayBecomeWritable && !readOnly)
            {
                // A previous node process may have exited after making the activation map entry writable, but before the kernel's map.
                MappedVolume.SetAccess(mapper, identity.Uuid, readOnly: false);
            }
            var own = Open(identity, table, maximumBytes, readOnly);
            if (!isOpen && !holds)
            {
                return own;
            }
            var stack = isOpen
                ? TailStack.Restore(
                    mapper, identity, table.AllocatedBytes, maximumBytes, holds ? group.ExtentSizeBytes : null, tail.NominalBytes)
                    ?? throw Refusal.Conflict($"cannot activate volume {volume.Name}: it is held by device-mapper maps that were cut off, "
                        + "or that this node did not create. End the program that uses them, and activate the volume again.")
                : TailStack.Create(
                    mapper, identity, table.AllocatedBytes,
                    table.AllocatedBytes < maximumBytes && !readOnly ? await writtenBytes() : maximumBytes,
                    maximumBytes, group.ExtentSizeBytes, readOnly, tail.NominalBytes);
            var guest = mapper.Find(TailLayers.GuestOf(identity).Uuid) ?? throw new IOException("another program removed it immediately");
            return (IMappedVolume)new TailedVolume(mapper, own, stack, mapper.EnsureNode(guest), tail, poller, clock);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"cannot map volume {volume.Name}: {failed.Message}");
        }
    });

    /// <summary>R43: updates a read-only map that a previous node process left behind, and that may have missed a relocation.</summary>
    public Task RelocateAsync(VolumeGroup group, LogicalVolume volume, SegmentTable table) =>
        Task.Run(() => MappedVolume.Relocate(mapper, MapIdentity.Of(group, volume).Uuid, table));

    /// <summary>Creates, reloads or adopts the volume's own map. The activation map entry must already be on the LUN (R10).</summary>
    /// <exception cref="Refusal">The map has another name, or is open with conflicting extents or access mode.</exception>
    MappedVolume Open(MapIdentity identity, SegmentTable table, long maximumBytes, bool readOnly)
    {
        var wanted = MapTable.Of(table);
        var plan = MapPlan.For(mapper.Find(identity.Uuid), identity.Name, wanted, readOnly);
        if (plan is MapPlan.Refuse refuse)
        {
            throw Refusal.Conflict($"cannot activate volume {identity.Volume}: {refuse.Why}.");
        }
        if (plan is MapPlan.Create)
        {
            mapper.Create(identity.Name, identity.Uuid);
        }
        if (plan is not MapPlan.Keep)
        {
            mapper.Load(identity.Uuid, wanted, readOnly);
            mapper.Resume(identity.Uuid);
        }
        var path = mapper.EnsureNodes(mapper.Find(identity.Uuid) ?? throw new IOException("another program removed it immediately"),
            identity.Group, identity.Volume);
        return new MappedVolume(mapper, identity, path, table, maximumBytes, readOnly, clock);
    }

    /// <summary>
    /// Removes the leftover maps of a volume that this node is not serving. A node that creates no maps keeps the volume's own map, which
    /// may be LVM's.
    /// </summary>
    /// <returns>False if a program has one of the maps open.</returns>
    public bool TryRelease(VolumeGroup group, LogicalVolume volume)
    {
        var identity = MapIdentity.Of(group, volume);
        if (!TailRemoval.TryRemove(mapper, identity))
        {
            // R17, R31: this node is not serving the volume, so nothing else would release the held requests.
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

    /// <summary>R17, R31: fails the held requests of a volume that this node is not going to serve.</summary>
    public void FailWaiting(VolumeGroup group, LogicalVolume volume) => TailStack.FailAll(mapper, MapIdentity.Of(group, volume).Uuid);

    /// <summary>Whether any holds exist, in which a previous node process may have left writes waiting.</summary>
    public bool HasHolds(LvmUuid group) =>
        mapper.List().Any(uuid => TailLayers.IsHold(uuid) && uuid.StartsWith(LvmDeviceName.UuidsOf(group), StringComparison.Ordinal));

    /// <summary>R11: whether the volume of a slot that this node is not serving is still open as a map. Releases its maps if not.</summary>
    public bool StillMaps(VolumeGroup group, int slot) =>
        group.LogicalVolumes.Any(volume => VolumeTags.Parse(volume.Tags, out _).Slot == slot
            && !UnlessStuck(() => TryRelease(group, volume)));

    /// <summary>
    /// Cleans up the domain's maps that this host's activation map does not list. They result from confirm-dead, a deleted volume, or
    /// lvchange.
    /// </summary>
    /// <remarks>
    /// An open map is cut off unless its extents are known to belong to its volume. One that matches, as after <c>lvchange -ay</c>, is only
    /// reported.
    /// </remarks>
    /// <param name="isCovered">Whether a volume has an entry in this host's activation map.</param>
    /// <param name="tableOf">Returns a volume's layout, or null if this host does not see all its devices.</param>
    /// <returns>A log message for each map found.</returns>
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
            // R17: this node is not serving the volume, so its held requests must fail.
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
                // R11: the program that has the map open could write to another volume's extents.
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
