using OvirtSpm.Formats;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Storage.Block.Domain.Encryption;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>
/// A storage domain on a LUN, with its identity and the locations of its special volumes. This suffices to read any domain, including an
/// unadopted one of oVirt.
/// </summary>
/// <remarks>
/// Special volumes are accessed with direct I/O at their offsets on the physical volume, so holding a lease or committing needs no
/// device-mapper. A domain that can also be managed and served is a <see cref="PoolDomain"/>.
/// </remarks>
class StorageDomain : IHostIds, IExtentSpace
{
    readonly Dictionary<string, (long Offset, long Length)> places;

    protected StorageDomain(ILun lun, VolumeGroup group, DomainMetadata description, PoolTags tags)
    {
        (Lun, Group, Description, Tags, places) = (lun, group, description, tags, Places(lun, group));
        Geometry = LeaseGeometry.For(lun.SectorSize, (int)DomainLimits.AlignmentBytes);
        Ids = Window(SpecialVolumes.Ids);
        Leases = Window(SpecialVolumes.Leases);
        Slots = Window(SpecialVolumes.Metadata);
        ExternalLeases = places.ContainsKey(SpecialVolumes.ExternalLeases.Name) ? Window(SpecialVolumes.ExternalLeases)
            : new ScatteredArea(lun, group, group.Find(SpecialVolumes.ExternalLeases.Name)!);
        IdsOffset = places[SpecialVolumes.Ids.Name].Offset;
        Devices = new DomainDevices(lun, group.PhysicalVolumes[0].Uuid, () => Latest);
    }

    public ILun Lun { get; }

    public string Path => Lun.Path;

    /// <summary>The metadata as it was when the domain was opened.</summary>
    public VolumeGroup Group { get; }

    /// <summary>Resolves extents to the devices that are visible on this host.</summary>
    public DomainDevices Devices { get; }

    /// <summary>The most recently read metadata.</summary>
    public virtual VolumeGroup Latest => Group;

    public DomainMetadata Description { get; }

    public Guid Uuid => Description.Domain;

    public PoolTags Tags { get; }

    public LeaseGeometry Geometry { get; }

    public SlotLayout SlotLayout => SlotLayout.Of(Description.Version);

    public ILeaseArea Ids { get; }

    public ILeaseArea Leases { get; }

    /// <summary>The named leases and their index.</summary>
    public ILeaseArea ExternalLeases { get; }

    public ILeaseArea Slots { get; }

    /// <summary>Where the lockspace begins on the LUN, for R7's lock on a host id's sector.</summary>
    public long IdsOffset { get; }

    public string Lockspace => Uuid.ToString();

    public long SpmLeaseOffset => DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes;

    public LeaseTiming Timing => TimingOf(Tags);

    public int SectorSize => Lun.SectorSize;

    public VolumeSegment Segment(string volume, SegmentReply segment) => Devices.Segment(volume, segment);

    protected static LeaseTiming TimingOf(PoolTags tags) => new(TimeSpan.FromSeconds(tags.IoTimeoutSeconds), TimeSpan.FromSeconds(tags.WatchdogTimeoutSeconds));

    /// <summary>
    /// Opens any domain for inspection. The result is a <see cref="PoolDomain"/> if the domain has the <c>spm</c> volume.
    /// </summary>
    /// <exception cref="Refusal">The LUN has no domain, or the domain is damaged.</exception>
    public static async Task<StorageDomain> OpenAnyAsync(ILun lun)
    {
        var group = await FirstGroupAsync(lun);
        return group.Find(SpecialVolumes.Spm.Name) is null ? await OfOvirtAsync(lun, group) : await PoolDomain.OpenAsync(lun, group);
    }

    /// <summary>R23: describes a special volume that has moved since the domain was opened; null if none has.</summary>
    public string? MovedSince(VolumeGroup now)
    {
        var moved = ExternalLeases is ScatteredArea scattered && scattered.HasMoved(now) ? SpecialVolumes.ExternalLeases.Name
            : places.FirstOrDefault(place => !IsAt(now, place.Key, place.Value)).Key;
        return moved is null ? null : $"the special volume '{moved}' was moved or removed while it was in use";
    }

    static async Task<StorageDomain> OfOvirtAsync(ILun lun, VolumeGroup group)
    {
        var (description, tags) = Described(lun, group);
        var domain = new StorageDomain(lun, group, description, tags);
        await lun.Others.DiscoverAsync(group);
        return domain;
    }

    /// <exception cref="Refusal">No group can be read, or this LUN is not its first device.</exception>
    protected static async Task<VolumeGroup> FirstGroupAsync(ILun lun)
    {
        var read = await lun.ReadGroupAsync();
        if (read.Group is null && read.Labels is [{ } label] && read.Copies.Count > 0 && read.Copies.All(copy => copy.State is CopyState.Ignored))
        {
            throw Refusal.Conflict(
                $"{lun.Path} is a secondary device of a volume group (physical volume {label.PvUuid}): " +
                "the metadata is stored on the first device. Specify that device.");
        }
        if (read.Group is { } found && read.Labels is [{ } own] && own.PvUuid != found.PhysicalVolumes[0].Uuid)
        {
            throw Refusal.Conflict(
                $"{lun.Path} is not the first device of volume group '{found.Name}', which is {found.PhysicalVolumes[0].Uuid}, last seen " +
                $"as '{found.PhysicalVolumes[0].DeviceHint}'. Specify that device.");
        }
        if (read.Group is null && await LuksHeader.ReadAsync(lun.Metadata) is not null)
        {
            throw Refusal.Conflict($"{LuksHeader.LockedAdvice(lun.Path)}.");
        }
        return read.Group ?? throw Refusal.Damaged(
            $"{lun.Path}: no volume group can be read. " +
            $"{(read.Copies.Count == 0 ? "No LVM2 label points to a metadata copy" : string.Join("; ", read.Copies))}. " +
            $"If it held a domain, 'spm domain repair --domain {Shell.Word(lun.Path)}' shows what can be recovered.");
    }

    /// <exception cref="Refusal">The group is not a usable storage domain, or its tags are invalid.</exception>
    protected static (DomainMetadata Description, PoolTags Tags) Described(ILun lun, VolumeGroup group)
    {
        var state = PoolTags.StateOf(group.Tags);
        if (state != DomainState.Ready)
        {
            throw Refusal.Conflict(state switch
            {
                DomainState.Unready =>
                    $"{lun.Path}: the creation of domain {group.Name} did not complete. " +
                    "Remove it with 'spm domain remove' and create it again.",
                DomainState.Contradictory =>
                    $"{lun.Path}: volume group {group.Name} is tagged both ready and unready; nothing was changed. " +
                    "Find out which tag is wrong and remove it with vgchange --deltag while no node runs.",
                _ => $"{lun.Path}: volume group '{group.Name}' is not a storage domain. 'spm domain create' creates one on an empty LUN.",
            });
        }
        if (DomainMetadata.TryParse(group.Tags, out var described, out var where) is var error && error != DomainError.None)
        {
            throw Refusal.Damaged(
                $"{lun.Path}: the domain metadata in the tags of {group.Name} is not valid: " +
                $"{Explanation.Of(error, where)} ({error} at {where}).");
        }
        if (!PoolTags.TryParse(group.Tags, out var tags, out where))
        {
            throw Refusal.Damaged($"{lun.Path}: tag {where} of {group.Name} is malformed or appears twice.");
        }
        if (described!.BlockSize != lun.SectorSize)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: the domain was created for {described.BlockSize}-byte sectors, but the device has {lun.SectorSize}. " +
                "For a file, specify --sector-size.");
        }
        if (described.AlignmentBytes != DomainLimits.AlignmentBytes)
        {
            throw Refusal.Conflict(
                $"{lun.Path}: the leases of domain {group.Name} are aligned to {described.AlignmentBytes} bytes; " +
                $"only {DomainLimits.AlignmentBytes} is supported. Use it with oVirt.");
        }
        return (described, tags);
    }

    protected ILeaseArea Window(SpecialVolume special)
    {
        var (offset, length) = places[special.Name];
        return Lun.Window(offset, length);
    }

    protected long OffsetOf(SpecialVolume special) => places[special.Name].Offset;

    static Dictionary<string, (long, long)> Places(ILun lun, VolumeGroup group)
    {
        var places = new Dictionary<string, (long, long)>();
        foreach (var special in SpecialVolumes.InCreationOrder.Where(special => special != SpecialVolumes.Spm || group.Find(special.Name) is not null))
        {
            if (SpecialVolumes.MayBeAnywhere(special) && Place(group, special.Name) is null
                && group.Find(special.Name) is { IsLinear: true } elsewhere && elsewhere.SizeBytes >= special.NominalBytes)
            {
                continue;
            }
            places[special.Name] = Place(group, special.Name)
                ?? throw Refusal.Damaged($"{lun.Path}: domain {group.Name} has no contiguous volume '{special.Name}' on its first device.");
            if (places[special.Name].Item2 < special.NominalBytes)
            {
                throw Refusal.Damaged($"{lun.Path}: the volume '{special.Name}' of domain {group.Name} has {places[special.Name].Item2} bytes; {special.Purpose} need {special.NominalBytes}.");
            }
        }
        return places;
    }

    /// <summary>A volume that was only extended, contiguously or not, has not moved.</summary>
    static bool IsAt(VolumeGroup group, string name, (long Offset, long Length) place) =>
        group.Find(name) is { IsLinear: true, Segments: [var first, ..] } && first.Areas[0].PvIndex == 0
        && OffsetOf(group, first) == place.Offset && first.ExtentCount * group.ExtentSizeBytes >= place.Length;

    static long OffsetOf(VolumeGroup group, LvSegment segment) => group.PhysicalVolumes[0].ExtentStartBytes + (segment.Areas[0].StartExtent * group.ExtentSizeBytes);

    public static (long Offset, long Length)? Place(VolumeGroup group, string name)
    {
        if (group.Find(name) is not { IsLinear: true, Segments: [var only] } lv || only.Areas[0].PvIndex != 0)
        {
            return null;
        }
        return (OffsetOf(group, only), lv.SizeBytes);
    }
}
