using System.Collections.Immutable;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>All volumes of a domain at one moment, and how to say them to people.</summary>
sealed record DomainView(StorageDomain Domain, VolumeGroup Group, ImmutableArray<VolumeInfo> Volumes)
{
    public static Task<DomainView> ReadAsync(StorageDomain domain, VolumeGroup group) =>
        JoinAsync(domain, group, [.. group.LogicalVolumes.Select(Facts)]);

    static async Task<DomainView> JoinAsync(StorageDomain domain, VolumeGroup group, IReadOnlyList<VolumeFacts> facts)
    {
        var slots = await new SlotStore(domain.Slots, domain.Uuid, domain.SlotLayout).ReadAsync(VolumeCatalogue.TakenSlots(facts));
        return new DomainView(domain, group, VolumeCatalogue.Join(domain.Uuid, facts, slots.GetValueOrDefault));
    }

    /// <summary>A view that is right for one volume, and reads only the slots that matter to it.</summary>
    /// <param name="reference">Anything but a whole uuid needs all slots: aliases are stored there.</param>
    public static async Task<DomainView> ReadAsync(StorageDomain domain, VolumeGroup group, string? reference)
    {
        if (Guid.TryParseExact(reference, "D", out var uuid) && group.Find($"{uuid}") is not null)
        {
            var facts = VolumeCatalogue.Around($"{uuid}", group.LogicalVolumes.Select(Facts));
            var view = await JoinAsync(domain, group, facts);
            // The slot's word counts, and a damaged or half written one may name a parent that the tags do not.
            if (facts.Count == group.LogicalVolumes.Count(lv => !SpecialVolumes.IsSpecial(lv.Name))
                || view.Volumes.All(volume => volume.Parent == Guid.Empty || view.Find(volume.Parent) is not null))
            {
                return view;
            }
        }
        return await ReadAsync(domain, group);
    }

    public static VolumeFacts Facts(LogicalVolume lv) => new(lv.Name, lv.Tags, lv.SizeBytes);

    /// <exception cref="Refusal">Unknown or ambiguous.</exception>
    public VolumeInfo Find(string reference) => VolumeReference.Resolve(reference, Volumes) switch
    {
        VolumeResolution.Found found => found.Volume,
        VolumeResolution.Ambiguous several => throw Refusal.Invalid(several.Text + "."),
        VolumeResolution.Unknown when SpecialVolumes.IsSpecial(reference.Trim()) => throw Refusal.Conflict(
            $"'{reference.Trim()}' is a special volume of the domain ({SpecialVolumes.InCreationOrder.First(s => s.Name == reference.Trim()).Purpose}), not a virtual disk, and cannot be changed. 'spm volume list' shows the disks."),
        VolumeResolution.Unknown unknown => throw Refusal.NotFound(unknown.Text + "."),
        _ => throw new InvalidOperationException("a closed set of resolutions"),
    };

    public VolumeInfo? Find(Guid volume) => Volumes.FirstOrDefault(other => volume != Guid.Empty && other.Uuid == volume);

    /// <returns>Why the image of a volume may not be opened. Null when it may, and for a volume that has none yet or any more, or that this host
    /// does not see all of.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public async ValueTask<string?> HeaderFaultAsync(VolumeInfo volume) =>
        volume.Tags.IsUsable && Group.Find(volume.Name) is { IsLinear: true, Segments.Length: > 0 } lv && Domain.Devices.Missing(Group, lv) is null
            ? await VolumeHeader.FaultAsync(Domain.Devices.Table(Group, lv), volume)
            : null;

    /// <param name="activeOn">Hosts that have it active, for people.</param>
    public VolumeReply Describe(VolumeInfo volume, IReadOnlyList<string> activeOn) =>
        VolumeDescription.Describe(volume, !ImageChain.ChildrenOf(volume.Uuid, Volumes).IsEmpty, MaximumBytes(volume, Group.ExtentSizeBytes), activeOn);

    /// <summary>The most its LV may become; what it has when the slot cannot be believed.</summary>
    public static long MaximumBytes(VolumeInfo volume, long extentBytes) => volume.Slot switch
    {
        { Format: VolumeFormat.Cow } cow => CowSizes.MaximumBytes(cow.CapacityBytes, extentBytes),
        { } raw => CowSizes.RawBytes(raw.CapacityBytes, extentBytes),
        null => volume.AllocatedBytes,
    };
}
