namespace OvirtSpm.VolumeOps.Images;

/// <summary>R52: stores the ids of disks before a change of their image could pass one to another disk.</summary>
/// <remarks>
/// Each label is one atomic write of an id that the disk already has, so an interruption needs no recovery. In an image without an owner,
/// it can leave the image UUID with the disk that the request named.
/// </remarks>
static class DiskIds
{
    const string What = "cannot be labeled with the id of its disk";

    /// <summary>Labels the branches that earlier releases created in the images that the request changes.</summary>
    public static async Task StoreAsync(IPoolRequest request, ImageWork work)
    {
        foreach (var volume in ChangedBy(request).Select(reference => ImpliedNames.Find(reference, work)).OfType<VolumeInfo>())
        {
            // These two requests can make room in a slot, so a full slot must not refuse them.
            var isRequired = request is not (VolumeChange.Rename or VolumeChange.Set);
            await StoreAsync(volume, work, isRequired, isCondemned: request is DeleteVolumeRequest);
        }
    }

    /// <summary>Labels the branches of a volume's image, the volume's own last.</summary>
    /// <param name="isCondemned">The volume is about to be deleted, and needs no label itself.</param>
    public static async Task StoreAsync(VolumeInfo volume, ImageWork work, bool isRequired = true, bool isCondemned = false)
    {
        var disks = DiskMap.Of(work.Volumes);
        foreach (var top in disks.UnlabeledBeside(volume).OrderBy(top => top.Uuid == volume.Uuid))
        {
            var id = disks.IdOf(top);
            var isNeeded = !(isCondemned && top.Uuid == volume.Uuid);
            if (isNeeded && (isRequired || ImageLabels.Fits(top.Slot!.WithDiskId(id))))
            {
                await LabelAsync(top, id, work);
            }
        }
    }

    /// <summary>Gives a new volume the label that it needs. The caller has locked its parent.</summary>
    public static VolumeSpec Label(VolumeSpec wanted, ImageOrigin origin, ImageWork work)
    {
        // Live operations, restores and moves continue a disk, and copy its description.
        if (wanted.Amend is not null || wanted.IsReplacement || origin is ImageOrigin.Arrival)
        {
            return wanted;
        }
        var disks = DiskMap.Of(work.Volumes);
        var isImageClaimed = disks.TopsIn(wanted.Image).Any(top => (top.Slot.DiskId() ?? wanted.Image) == wanted.Image);
        var id = isImageClaimed ? wanted.Uuid : (Guid?)null;
        if (origin is ImageOrigin.On { Parent: { Slot.Role: not VolumeRole.Shared } parent })
        {
            id = disks.LabelForOverlay(parent, wanted.Uuid, wanted.Alias);
        }
        if (id is null)
        {
            return wanted;
        }
        if (id == wanted.Uuid && disks.FindDisk(wanted.Uuid) is not null)
        {
            throw Refusal.Conflict($"{wanted.Uuid} is the id of another disk. Choose another uuid.");
        }
        var labeled = wanted with { Disk = id };
        return ImageLabels.Fits(labeled.Slot(Guid.Empty, DateTimeOffset.MaxValue)) ? labeled : throw Refusal.Invalid(
            $"the alias of volume {wanted.Name} leaves no room for the id of its disk. Choose a shorter one.");
    }

    /// <summary>Gives a parent an id of its own before it loses a child and becomes a disk beside the one that it was part of.</summary>
    /// <param name="leaving">The volume above it that is about to be pulled or deleted.</param>
    /// <param name="isDeleted">A parent may inherit the id of a deleted disk.</param>
    public static async Task SeparateAsync(VolumeInfo? parent, VolumeInfo leaving, ImageWork work, bool isDeleted = false)
    {
        foreach (var (volume, id) in SeparatingLabels(parent, leaving, work, isDeleted))
        {
            await LabelAsync(volume, id, work);
        }
    }

    /// <summary>A pull separates only after its commit decision, when it can no longer be refused.</summary>
    public static void RequireRoomToSeparate(VolumeInfo parent, VolumeInfo pulled, LiveMark mark, ImageWork work)
    {
        foreach (var (volume, id) in SeparatingLabels(parent, pulled, work, isDeleted: false))
        {
            ImageWork.RefuseOverfull(volume, What, slot => (volume.Uuid == pulled.Uuid ? mark.On(slot) : slot).WithDiskId(id).Longest());
        }
    }

    /// <summary>Like <see cref="SeparateAsync"/>, for a caller that has locked only the pulled volume.</summary>
    public static async Task SeparatePulledAsync(VolumeInfo pulled, ImageWork work)
    {
        var parent = work.Find(pulled.Parent);
        var changed = SeparatingLabels(parent, pulled, work, isDeleted: false).Select(label => label.Volume.Uuid);
        using var locked = work.Locks.Take(changed.Except([pulled.Uuid]));
        await SeparateAsync(parent, pulled, work);
    }

    /// <summary>Labels the base snapshots that outlast a branch, so that a volume on them is not taken for the original disk.</summary>
    /// <param name="top">The volume that is about to be deleted. The caller has locked it and its parent.</param>
    /// <param name="condemned">The layers that are deleted with it.</param>
    public static async Task LabelLeftoversAsync(VolumeInfo top, List<VolumeInfo> condemned, ImageWork work)
    {
        var disks = DiskMap.Of(work.Volumes);
        foreach (var layer in disks.BasesOfBranch(top).ExceptBy(condemned.Select(one => one.Uuid), layer => layer.Uuid))
        {
            using var locked = work.Locks.Take(layer.Uuid == top.Parent ? [] : [layer.Uuid]);
            await LabelAsync(layer, disks.IdOf(top), work);
        }
    }

    /// <summary>Takes the id of a disk that moves to another domain from the layers that stay, which could become disks here.</summary>
    /// <param name="leaving">The disk's top, and the layers that move with it.</param>
    public static async Task SeparateLeftBehindAsync(IReadOnlyList<VolumeInfo> leaving, ImageWork work)
    {
        var (top, disks) = (leaving[0], DiskMap.Of(work.Volumes));
        // If a parent was copied and also stays, only the copy may continue the disk that it once belonged to.
        var copied = top.Mark?.Text == LiveMark.WithSnapshots ? FormerDisksBelow(top, disks, work) : [];
        foreach (var layer in disks.HeirsOf(top).Concat(copied).ExceptBy(leaving.Select(one => one.Uuid), layer => layer.Uuid))
        {
            using var locked = work.Locks.Take([layer.Uuid]);
            await LabelAsync(layer, SeparatedId.For(layer, top), work);
        }
    }

    /// <summary>Separates the parents that a move takes along from the disks that have their ids and stay here.</summary>
    public static async Task SeparateCarriedAsync(VolumeInfo top, ImageWork work)
    {
        var disks = DiskMap.Of(work.Volumes);
        foreach (var parent in FormerDisksBelow(top, disks, work))
        {
            if (disks.HolderOfIdOf(parent) is { } holder)
            {
                using var locked = work.Locks.Take([parent.Uuid]);
                await LabelAsync(parent, SeparatedId.For(parent, holder), work);
            }
        }
    }

    /// <summary>The named parents in a chain that belong to no disk any more.</summary>
    /// <remarks>One whose child is already marked as spare counts as a top.</remarks>
    static List<VolumeInfo> FormerDisksBelow(VolumeInfo top, DiskMap disks, ImageWork work) =>
    [
        .. SnapshotList.WithoutTemplate(work.Chain(top)).Skip(1)
            .Where(layer => layer is { Mark: null, ImpliedDescription: null, Slot: { Alias: not null } slot } && !slot.IsSnapshot())
            .Where(layer => disks.IdOf(layer) is null || disks.PartOf(layer) == DiskPart.Top),
    ];

    /// <returns>The labels in the order in which they must be written.</returns>
    static List<(VolumeInfo Volume, Guid? Id)> SeparatingLabels(VolumeInfo? parent, VolumeInfo leaving, ImageWork work, bool isDeleted)
    {
        if (parent?.Slot is not { Role: not VolumeRole.Shared } slot || slot.IsSnapshot())
        {
            return [];
        }
        var disks = DiskMap.Of(work.Volumes);
        if (disks.HolderOfIdOf(parent) is not { } holder || isDeleted && holder.Uuid == leaving.Uuid)
        {
            return [];
        }
        var own = (parent, SeparatedId.For(parent, holder));
        if (disks.IdOf(parent) != disks.IdOf(holder))
        {
            return [own];
        }
        if (SnapshotList.ChainOf(holder, work.Volumes).All(layer => layer.Uuid != leaving.Uuid))
        {
            // The holder is based on this parent, which therefore stays one.
            return [];
        }
        // An unlabeled top would inherit the parent's new label.
        return [(holder, disks.IdOf(holder)), own];
    }

    static async Task LabelAsync(VolumeInfo volume, Guid? id, ImageWork work)
    {
        if (volume.Slot.DiskId() != id)
        {
            ImageWork.RefuseOverfull(volume, What, slot => slot.WithDiskId(id).Longest());
            await work.WriteSlotAsync(volume, slot => slot.WithDiskId(id));
        }
    }

    static IEnumerable<string> ChangedBy(IPoolRequest request) => request switch
    {
        VolumeChange.CreateSnapshot asked => (asked.With ?? []).Prepend(asked.Volume).OfType<string>(),
        VolumeChange.Resize or VolumeChange.Reduce => [],
        VolumeChange { Volume: { } volume } => [volume],
        CreateVolumeRequest { Parent: { } parent } => [parent],
        DeleteVolumeRequest { Volume: { } volume } => [volume],
        LiveStep.Overlays asked => asked.Layers.Select(layer => $"{layer.Disk}"),
        LiveStep.Join asked => [$"{asked.Volume}"],
        LiveStep.Departure asked => [$"{asked.Volume}"],
        _ => [],
    };
}
