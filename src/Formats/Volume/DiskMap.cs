using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OvirtSpm.Formats.Volume;

/// <summary>What a volume is to the disks of its domain.</summary>
public enum DiskPart
{
    /// <summary>The layer that a guest writes to. A disk is a top with its backing chain.</summary>
    Top,

    /// <summary>A lower layer with a name of its own: the parent of a manual overlay. Deleting the overlay makes it a top again.</summary>
    NamedParent,

    /// <summary>Any other lower layer of a disk. Several disks may share it.</summary>
    Snapshot,

    /// <summary>A layer that no disk uses, such as the content that a restore has replaced.</summary>
    Retired,

    Template,

    /// <summary>The volume that holds a registered guest's definition.</summary>
    GuestRecord,

    /// <summary>A volume that an operation is still creating, or has left behind to be deleted.</summary>
    Unfinished,
}

/// <summary>R52: the disks that a list of volumes forms. This is the only place that decides what a disk is.</summary>
/// <remarks>The list must contain whole images. Each image is examined when it is first needed.</remarks>
public sealed class DiskMap
{
    /// <summary>A loop over all guests asks for the map of one list once for each disk.</summary>
    private static readonly ConditionalWeakTable<VolumeInfo[], DiskMap> OfImmutableLists = [];

    private readonly IReadOnlyList<VolumeInfo> volumes;
    private readonly Dictionary<Guid, Lazy<ImageDisks>> images;

    private DiskMap(IReadOnlyList<VolumeInfo> volumes)
    {
        this.volumes = volumes;
        images = volumes.GroupBy(ImageOf).ToDictionary(image => image.Key, image => new Lazy<ImageDisks>(() => new(image.Key, [.. image])));
    }

    public IReadOnlyList<VolumeInfo> Volumes => volumes;

    /// <summary>The tops of all disks, with the templates and guest records.</summary>
    public IEnumerable<VolumeInfo> Tops => images.Values.SelectMany(image => image.Value.Tops);

    /// <summary>The volumes' images, by each UUID and each disk id that a volume has.</summary>
    private ILookup<Guid?, Guid> Mentions => field ??= volumes
        .SelectMany(volume => new[] { volume.Uuid, volume.Slot.DiskId() }, (volume, id) => (Id: id, Image: ImageOf(volume)))
        .ToLookup(mention => mention.Id, mention => mention.Image);

    public static DiskMap Of(IEnumerable<VolumeInfo> volumes) => volumes is ImmutableArray<VolumeInfo> list
        ? OfImmutableLists.GetValue(ImmutableCollectionsMarshal.AsArray(list)!, array => new DiskMap([.. array]))
        : new DiskMap([.. volumes]);

    /// <summary>Whether a layer is named like a disk, rather than after one.</summary>
    public static bool HasOwnName(VolumeInfo layer) =>
        layer is { ImpliedDescription: null, Slot: { Alias: not null } slot } && !slot.IsSnapshot();

    public VolumeInfo? FindVolume(Guid uuid) => volumes.FirstOrDefault(volume => volume.Uuid == uuid);

    public DiskPart PartOf(VolumeInfo volume) => Around(volume).PartOf(volume);

    /// <returns>The id of the disk or template that the volume belongs to; null if that does not exist.</returns>
    public Guid? IdOf(VolumeInfo volume) => PartOf(volume) != DiskPart.Retired && TopOf(volume) is { } top ? Around(top).IdOf(top) : null;

    /// <returns>The current top of the disk that a guest once wrote to through this volume; null if that disk is gone.</returns>
    public VolumeInfo? TopOf(VolumeInfo volume) => Around(volume).TopOf(volume);

    /// <summary>The tops within one image. There are several if disks were created on its snapshots.</summary>
    public IReadOnlyList<VolumeInfo> TopsIn(Guid image) => images.GetValueOrDefault(image)?.Value.Tops ?? [];

    /// <returns>The top of the disk or template with this id, or null.</returns>
    public VolumeInfo? FindDisk(Guid id) =>
        ImagesThatMention(id).SelectMany(image => image.Tops).Where(top => IdOf(top) == id).ToList() is [var only] ? only : null;

    /// <summary>Whether a top's id comes neither from its own label nor from that of a lower layer.</summary>
    public bool IsUnlabeled(VolumeInfo top) => top.Slot.DiskId() is null && (IdOf(top) == top.Uuid || IdOf(top) == ImageOf(top));

    /// <summary>Like <see cref="FindDisk"/>, but also follows a branch without a label, whose id an earlier release can change.</summary>
    public VolumeInfo? FindRecorded(Guid id)
    {
        var top = FindAddress(id) is { } volume && PartOf(volume) != DiskPart.Retired ? TopOf(volume) : null;
        return top is not null && (IdOf(top) == id || IsUnlabeled(top)) ? top : null;
    }

    /// <summary>Also accepts the recorded top while it has no label, if an earlier release has left its image without an owner.</summary>
    public VolumeInfo? FindRecorded(Guid id, Guid top) =>
        FindRecorded(id) ?? (FindDisk(top) is { } same && same.Uuid == top && IsUnlabeled(same) ? same : null);

    /// <summary>The UUID in a volume's permanent path: the disk's id for a top, and otherwise the volume's own UUID.</summary>
    /// <remarks>A branch's id is the UUID of its first volume. Once that is a snapshot, its path has a UUID derived from it.</remarks>
    public Guid AddressOf(VolumeInfo volume)
    {
        var image = Around(volume);
        if (image.TopOf(volume)?.Uuid == volume.Uuid)
        {
            return image.IdOf(volume);
        }
        var isId = volume.Uuid == volume.Slot?.Image || image.Tops.Any(top => image.IdOf(top) == volume.Uuid);
        return isId ? Inverse(volume.Uuid) : volume.Uuid;
    }

    /// <summary>The inverse of <see cref="AddressOf"/>. It also accepts the UUID of a top, which earlier releases put into paths.</summary>
    /// <remarks>An image's UUID is only ever a disk's id, even if a volume of that image has the same one.</remarks>
    public VolumeInfo? FindAddress(Guid address)
    {
        var derived = Inverse(address);
        return FindDisk(address) ?? volumes.FirstOrDefault(volume => volume.Uuid == address && volume.Slot?.Image != address)
            ?? FindVolume(derived);
    }

    /// <summary>The layers that protect a volume's disk: its top and its named parents, as far as they have the label.</summary>
    public IReadOnlyList<VolumeInfo> ProtectorsOf(VolumeInfo volume) => Around(volume).ProtectorsOf(volume);

    /// <summary>The layers below a top that no other disk uses, newest first.</summary>
    public IReadOnlyList<VolumeInfo> OwnLayersOf(VolumeInfo top) => Around(top).OwnLayersOf(top);

    /// <summary>The base snapshots of a labeled top and of its replaced content, unless another disk would inherit their label.</summary>
    public IReadOnlyList<VolumeInfo> BasesOfBranch(VolumeInfo top) => Around(top).BasesOfBranch(top);

    /// <summary>The named parents and base snapshots from which a disk could return if its top were gone.</summary>
    /// <remarks>The top's id is not taken from its chain, so that labeling some of these does not hide the others.</remarks>
    public IReadOnlyList<VolumeInfo> HeirsOf(VolumeInfo top)
    {
        if (PartOf(top) != DiskPart.Top)
        {
            return [];
        }
        var id = top.Slot.DiskId() ?? ImageOf(top);
        return [.. ImagesThatMention(id).SelectMany(image => image.HeirsOf(id, top)).Union(BasesOfBranch(top))];
    }

    /// <returns>The top that has the id which this lower layer would claim if it became a top itself.</returns>
    public VolumeInfo? HolderOfIdOf(VolumeInfo layer) => FindDisk(Around(layer).ClaimOf(layer));

    /// <summary>The tops of a volume's image whose ids follow from the other layers, and so must be stored before those change.</summary>
    public IReadOnlyList<VolumeInfo> UnlabeledBeside(VolumeInfo volume) => Around(volume).Unlabeled;

    /// <summary>The label that a new overlay on this parent needs, so that it takes no other disk's id.</summary>
    /// <returns>Null if the image UUID identifies it.</returns>
    public Guid? LabelForOverlay(VolumeInfo parent, Guid overlay, string? alias) => Around(parent).LabelForOverlay(parent, overlay, alias);

    private static Guid ImageOf(VolumeInfo volume) => volume.Slot?.Image ?? volume.Tags.Image ?? volume.Uuid;

    private static Guid Inverse(Guid uuid) => new([.. uuid.ToByteArray().Select(part => (byte)~part)]);

    private IEnumerable<ImageDisks> ImagesThatMention(Guid id) =>
        Mentions[id].Prepend(id).Distinct().Where(images.ContainsKey).Select(image => images[image].Value);

    /// <remarks>A volume that is not in the list, for example because it has just been deleted, is examined by itself.</remarks>
    private ImageDisks Around(VolumeInfo volume) =>
        images.GetValueOrDefault(ImageOf(volume))?.Value is { } image && image.Contains(volume) ? image : new(ImageOf(volume), [volume]);
}
