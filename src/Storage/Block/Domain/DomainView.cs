using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>A point-in-time view of a domain's volumes, which joins the LVM metadata with their slots.</summary>
sealed record DomainView(StorageDomain Domain, VolumeGroup Group, ImmutableArray<VolumeInfo> Volumes)
{
    static readonly ConditionalWeakTable<VolumeGroup, VolumeIndex> Indexes = [];
    static readonly ConditionalWeakTable<IReadOnlyDictionary<int, SlotReading>, DomainView> Views = [];

    ILookup<Guid, VolumeInfo> ByUuid => field ??= Volumes.ToLookup(volume => volume.Uuid);

    ILookup<string?, VolumeInfo> ByAlias => field ??= Volumes.ToLookup(volume => volume.Alias);

    DiskMap Disks => field ??= DiskMap.Of(Volumes);

    ILookup<Guid, VolumeInfo> ByParent => field ??= Volumes.Where(volume => volume.Parent != Guid.Empty).ToLookup(volume => volume.Parent);

    public static Task<DomainView> ReadAsync(StorageDomain domain, VolumeGroup group) =>
        JoinAsync(domain, group, [.. group.LogicalVolumes.Select(Facts)]);

    static async Task<DomainView> JoinAsync(StorageDomain domain, VolumeGroup group, IReadOnlyList<VolumeFacts> facts)
    {
        var slots = await new SlotStore(domain.Slots, domain.Uuid, domain.SlotLayout).ReadAsync(VolumeCatalogue.TakenSlots(facts));
        return new DomainView(domain, group, VolumeCatalogue.Join(domain.Uuid, facts, slots.GetValueOrDefault));
    }

    /// <summary>R54: returns all volumes, but reads only the slots that have changed since this host last read them.</summary>
    /// <inheritdoc cref="SlotCache.ReadAsync"/>
    public static async Task<DomainView> UpdateAsync(PoolDomain domain, VolumeGroup group, bool rereadAll = false)
    {
        var slots = await domain.SlotCache.ReadAsync(group, rereadAll);
        return Views.GetValue(slots, same =>
            new(domain, group, VolumeCatalogue.Join(domain.Uuid, group.LogicalVolumes.Select(Facts), same.GetValueOrDefault)));
    }

    /// <summary>Reads a view that is valid for one volume. The slots that it depends on always come from the LUN.</summary>
    /// <param name="reference">Whatever <see cref="Find(string)"/> accepts.</param>
    public static async Task<DomainView> ReadAsync(PoolDomain domain, VolumeGroup group, string reference)
    {
        if (Guid.TryParseExact(reference, "D", out var uuid) && group.Find($"{uuid}") is not null)
        {
            return await AroundAsync(domain, group, [uuid]);
        }
        var all = await UpdateAsync(domain, group);
        if (all.Match(reference) is not { } named)
        {
            return all;
        }
        var view = await AroundAsync(domain, group, [named.Uuid]);
        return view.Match(reference)?.Name == named.Name ? view : await UpdateAsync(domain, group, rereadAll: true);
    }

    /// <summary>Reads a partial view that is valid for these volumes and their chains.</summary>
    public static async Task<DomainView> AroundAsync(StorageDomain domain, VolumeGroup group, IReadOnlyList<Guid> volumes)
    {
        var index = Indexes.GetValue(group, static text => new VolumeIndex(text.LogicalVolumes.Select(Facts)));
        var view = await JoinAsync(domain, group, index.Around(volumes, withClones: false));
        // Read the clones too, except for those of a template, which is read-only whether or not it has children.
        if (volumes.Select(view.Find).Any(volume => volume is not (null or { Slot.Role: VolumeRole.Shared }) && index.HasClones(volume)))
        {
            view = await JoinAsync(domain, group, index.Around(volumes, withClones: true));
        }
        // The slot's parent is authoritative, and after damage or an interrupted update it may differ from the tags. Read all slots then.
        return view.ByParent.All(children => view.Find(children.Key) is not null) ? view : await ReadAsync(domain, group);
    }

    VolumeInfo? Match(string reference) => (VolumeReference.Resolve(reference, Volumes) as VolumeResolution.Found)?.Volume;

    public IEnumerable<VolumeInfo> Called(string alias) => ByAlias[alias];

    public static VolumeFacts Facts(LogicalVolume lv) => new(lv.Name, lv.Tags, lv.SizeBytes);

    /// <exception cref="Refusal">The reference is unknown or ambiguous, or names a special volume.</exception>
    public VolumeInfo Find(string reference) => VolumeReference.Resolve(reference, Volumes) switch
    {
        VolumeResolution.Found found => found.Volume,
        VolumeResolution.Ambiguous several => throw Refusal.Invalid(several.Text + "."),
        VolumeResolution.Unknown when SpecialVolumes.IsSpecial(reference.Trim()) => throw Refusal.Conflict(
            $"'{reference.Trim()}' is a special volume of the domain ({SpecialVolumes.InCreationOrder.First(s => s.Name == reference.Trim()).Purpose}), not a virtual disk, and cannot be changed. 'spm volume list' shows the disks."),
        VolumeResolution.Unknown unknown => throw Refusal.NotFound(unknown.Text + ".").Because(GetVolumeRequest.NoMatch),
        _ => throw new InvalidOperationException("a closed set of resolutions"),
    };

    public VolumeInfo? Find(Guid volume) => volume == Guid.Empty ? null : ByUuid[volume].FirstOrDefault();

    /// <returns>
    /// Why the volume's image must not be opened. Null if it is safe, and also if the volume is unfinished, being deleted, or not fully
    /// visible on this host.
    /// </returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public async ValueTask<string?> HeaderFaultAsync(VolumeInfo volume) =>
        volume.Tags.IsUsable && Group.Find(volume.Name) is { IsLinear: true, Segments.Length: > 0 } lv && Domain.Devices.Missing(Group, lv) is null
            ? await VolumeHeader.FaultAsync(new VolumeImage(Domain.Devices.Table(Group, lv)), volume, Find) ?? await TruncationAsync(volume)
            : null;

    /// <summary>For the checks: like <see cref="HeaderFaultAsync"/>, and also why QEMU would refuse the image.</summary>
    public async ValueTask<string?> CheckImageAsync(VolumeInfo volume)
    {
        var fault = await HeaderFaultAsync(volume);
        if (fault is null && volume.Tags.IsUsable && ImageOf(volume) is { SizeBytes: > 0 } image)
        {
            return await VolumeHeader.QemuRefusalAsync(image, volume, Find);
        }
        return fault;
    }

    /// <summary>
    /// Detects a truncated image. The volume may have been extended since this view was read, so its size is confirmed on the LUN.
    /// </summary>
    public async ValueTask<string?> TruncationAsync(VolumeInfo volume) =>
        ImageOf(volume) is { } image && await VolumeHeader.TruncationAsync(image, volume.Slot) is { } fault
        && (await Domain.Lun.ReadGroupAsync()).Group?.Find(volume.Name)?.SizeBytes == image.SizeBytes ? fault : null;

    /// <returns>The volume's contents; null if this host cannot read all of its extents.</returns>
    public VolumeImage? ImageOf(VolumeInfo volume) =>
        Group.Find(volume.Name) is { IsLinear: true } lv && Domain.Devices.Missing(Group, lv) is null
            ? new VolumeImage(Domain.Devices.Table(Group, lv)) : null;

    public VolumeReply Describe(VolumeInfo volume, IReadOnlyList<ActiveHost> users) =>
        VolumeDescription.Describe(volume, Disks, ByParent.Contains(volume.Uuid), MaximumBytes(volume, Group.ExtentSizeBytes), users)
            with { VirtualSizeBytes = VirtualBytes(volume) };

    /// <summary>The size that a guest sees; 0 if the slot is invalid.</summary>
    public long VirtualBytes(VolumeInfo volume) => volume.Slot is { Format: VolumeFormat.Raw }
        ? RawSize.OnLun(volume, Group.ExtentSizeBytes, ByParent[volume.Uuid]) : volume.Slot?.CapacityBytes ?? 0;

    /// <summary>The nominal size, or the allocation of a thin volume that has outgrown it.</summary>
    public static long MaximumBytes(VolumeInfo volume, long extentBytes) =>
        Math.Max(NominalBytes(volume, extentBytes), volume.Slot is { Format: VolumeFormat.Cow } ? volume.AllocatedBytes : 0);

    /// <summary>R45: the largest size to which guest writes can extend the volume.</summary>
    public static long LimitBytes(VolumeInfo volume, long extentBytes) => volume.Slot is { Format: VolumeFormat.Cow }
        ? Math.Max(volume.AllocatedBytes, CowSizes.LimitBytes(NominalBytes(volume, extentBytes))) : NominalBytes(volume, extentBytes);

    /// <summary>The most that the volume needs without fragmentation; its allocation if the slot is invalid.</summary>
    public static long NominalBytes(VolumeInfo volume, long extentBytes) => volume.Slot switch
    {
        { Format: VolumeFormat.Cow } cow => CowSizes.MaximumBytes(cow.ContentBytes(), extentBytes),
        { } raw => CowSizes.RawBytes(raw.CapacityBytes, extentBytes),
        null => volume.AllocatedBytes,
    };
}
