using System.Collections.Concurrent;
using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Resolves a domain's physical volumes and extents to the devices that are visible on this host.</summary>
/// <remarks>
/// A device that this host cannot see is not flagged MISSING in the metadata: other hosts may see it, and stock lvm2 would refuse to change
/// such a group. Instead, this host refuses the volumes on that device and, as SPM, allocates no extents from it.
/// </remarks>
/// <param name="latest">Returns the most recently read metadata.</param>
sealed class DomainDevices(ILun lun, LvmUuid first, Func<VolumeGroup> latest)
{
    public const string RescanAdvice =
        "Rescan the LUN there ('rescan-scsi-bus.sh -s', then 'multipathd resize map NAME'; for NVMe, 'nvme ns-rescan'; "
        + "with LUKS, finally 'cryptsetup resize --key-file KEY NAME')";

    readonly ConcurrentDictionary<LvmUuid, bool> failing = [];

    /// <summary>Whether multipath has lost all paths of a device. While it queues, a read shows that only much later.</summary>
    public Func<string, bool> HasNoPath { get; set; } = _ => false;

    /// <summary>Physical volumes whose extents this host can use.</summary>
    public IReadOnlyList<string> Seen =>
        [.. lun.Others.Seen.Append(first).Except(Short().Select(pv => pv.Uuid)).Select(pv => pv.ToString())];

    /// <summary>Those of <see cref="Seen"/> on which this host's guests may get space.</summary>
    public IReadOnlyList<string> Working => [.. Seen.Except(Failing().Select(pv => pv.Uuid.ToString()))];

    public IEnumerable<PhysicalVolume> Failing() => latest().PhysicalVolumes.Where(pv => Sees(pv) && !CanAllocateOn(pv));

    public void SetFailing(PhysicalVolume pv, bool fails) => failing[pv.Uuid] = fails;

    public bool CanAllocateOn(PhysicalVolume pv) =>
        Sees(pv) && !failing.GetValueOrDefault(pv.Uuid) && (pv.Index == 0 || !HasNoPath(PathOf(pv)));

    /// <exception cref="Refusal">A read of the device would hang while multipath queues it.</exception>
    public void RequirePath(PhysicalVolume pv, string what)
    {
        if (HasNoPath(PathOf(pv)) || lun.Others.HasNoPath(PathOf(pv)))
        {
            throw Refusal.Conflict($"{what}: {PathOf(pv)} has no usable path. Repair its paths first.");
        }
    }

    /// <summary>Like <see cref="RequirePath"/>, for the further devices on which a volume lies.</summary>
    public void RequirePaths(VolumeGroup group, string volume, string what)
    {
        var areas = group.Find(volume)?.Segments.SelectMany(segment => segment.Areas) ?? [];
        foreach (var index in areas.Select(area => area.PvIndex).Where(index => index > 0).Distinct())
        {
            RequirePath(group.PhysicalVolumes[index], what);
        }
    }

    /// <summary>Devices that were enlarged, and that this host still sees at their old size.</summary>
    public IEnumerable<PhysicalVolume> Short() => latest().PhysicalVolumes.Where(pv => SizeOf(pv) < latest().EndOf(pv));

    /// <returns>Null if the device is not visible on this host.</returns>
    public long? SizeOf(PhysicalVolume pv) => Data(pv.Uuid)?.SizeBytes;

    /// <summary>The device's path on this host or, if it is not visible, the path recorded in the metadata.</summary>
    public string PathOf(PhysicalVolume pv) => pv.Index == 0 ? lun.Path : lun.Others.Metadata(pv.Uuid)?.Name ?? pv.DeviceHint;

    public bool Sees(PhysicalVolume pv) => Data(pv.Uuid) is not null;

    /// <returns>Descriptions of the devices in the latest metadata that are not visible on this host.</returns>
    public IEnumerable<string> Missing() => latest().PhysicalVolumes.Where(pv => !Sees(pv)).Select(Describe);

    /// <summary>The number of free extents that this host could allocate as SPM.</summary>
    public long FreeExtents(VolumeGroup group) => new VolumeGroupDraft(group, CanAllocateOn).FreeExtents;

    /// <returns>A description of the volume's first device that is not visible on this host; null if there is none.</returns>
    public string? Missing(VolumeGroup group, LogicalVolume volume) => volume.IsLinear
        ? volume.Segments.Select(segment => group.PhysicalVolumes[segment.Areas[0].PvIndex]).FirstOrDefault(pv => !Sees(pv)) is { } pv ? Describe(pv) : null
        : null;

    /// <summary>Like <see cref="Missing(VolumeGroup, LogicalVolume)"/>, for the volume in this slot.</summary>
    public string? MissingOfSlot(int slot)
    {
        var group = latest();
        return group.PhysicalVolumes.Length < 2 ? null : group.LogicalVolumes
            .Where(volume => VolumeTags.Parse(volume.Tags, out _).Slot == slot).Select(volume => Missing(group, volume)).FirstOrDefault(text => text is not null);
    }

    /// <exception cref="Refusal">The volume is on a device that is not visible on this host.</exception>
    public void Require(VolumeGroup group, string volume)
    {
        if (group.Find(volume) is { } lv && Missing(group, lv) is { } absent)
        {
            throw NotSeen($"volume {volume}", absent);
        }
    }

    /// <exception cref="Refusal">The volume is on a device that is not visible on this host.</exception>
    public SegmentTable Table(VolumeGroup group, LogicalVolume volume) => new(
        VolumeMapping.Map(group, volume).Select(range => Segment(volume.Name, group.PhysicalVolumes[range.PvIndex].Uuid, range.PvOffsetBytes, range.LengthBytes)),
        group.Epoch ?? 0, group.Seqno);

    /// <exception cref="Refusal">The segment is on a device that is not visible on this host.</exception>
    public VolumeSegment Segment(string volume, SegmentReply segment) => LvmUuid.TryParse(segment.PvUuid.AsSpan(), out var pv)
        ? Segment(volume, pv, segment.PvOffsetBytes, segment.LengthBytes)
        : throw Refusal.Damaged($"volume {volume}: '{segment.PvUuid}' is not the uuid of a device.");

    VolumeSegment Segment(string volume, LvmUuid pv, long offset, long length) => Data(pv) is { } device
        ? offset + length <= device.SizeBytes ? new VolumeSegment(device, offset, length) : throw Refusal.Conflict(
            $"volume {volume} extends beyond the end of {device.Name}, which this host sees at its old size. {RescanAdvice}.")
        : throw NotSeen($"volume {volume}", latest().PhysicalVolumes.FirstOrDefault(one => one.Uuid == pv) is { } known ? Describe(known) : $"device {pv}");

    IDataDevice? Data(LvmUuid pv) => pv == first ? lun.Data : lun.Others.Data(pv);

    string Describe(PhysicalVolume pv)
    {
        var problem = lun.Others.Problem(pv.Uuid);
        return $"device {pv.SectionName} ({pv.Uuid}, last seen as '{pv.DeviceHint}'{(problem.Length > 0 ? ": " + problem : "")})";
    }

    static Refusal NotSeen(string what, string device) => Refusal.Conflict(
        $"{what} is stored on {device}, which this host cannot see. Restore its paths or connect it. "
        + "If the node does not find it then, specify its path with --device.");
}
