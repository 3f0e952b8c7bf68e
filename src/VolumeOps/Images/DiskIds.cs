namespace OvirtSpm.VolumeOps.Images;

/// <summary>R52: stores the ids of disks before a change of their image could pass one to another disk.</summary>
/// <remarks>
/// Each label is one atomic write of an id that the disk already has, so an interruption needs no recovery. In an image without an owner,
/// it can leave the image UUID with the disk that the request named.
/// </remarks>
static class DiskIds
{
    public const string What = "cannot be labeled with the id of its disk";

    /// <summary>Labels the branches that earlier releases created in the images that the request changes.</summary>
    public static async Task StoreAsync(IPoolRequest request, ImageWork work)
    {
        foreach (var volume in ChangedBy(request).Select(reference => ImpliedNames.Find(reference, work)).OfType<VolumeInfo>())
        {
            // These two requests can make room in a slot, so a full slot must not refuse them.
            var isRequired = request is not (VolumeChange.Rename or VolumeChange.Set);
            await StoreAsync(volume, work, isRequired, isCondemned: request is DeleteVolumeRequest);
            if (request is VolumeChange.CreateSnapshot or VolumeChange.Revert or LiveStep.Overlays)
            {
                await SeparateRetiredAsync(work.Find(volume.Name), work);
            }
        }
    }

    /// <summary>Gives replaced content an id of its own. A new top above it would otherwise claim that of the restored disk.</summary>
    static async Task SeparateRetiredAsync(VolumeInfo volume, ImageWork work)
    {
        var disks = DiskMap.Of(work.Volumes);
        var isRetiredEnd = disks.PartOf(volume) == DiskPart.Retired && work.ChildrenOf(volume).Count == 0;
        if (isRetiredEnd && volume.Slot is { } slot && disks.TopsIn(slot.Image) is not [] && slot.DiskId() is null)
        {
            await WriteAsync(volume, RequestId.UuidOf($"retired\n{volume.Uuid}"), work);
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
                await WriteAsync(top, id, work);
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

    public static async Task WriteAsync(VolumeInfo volume, Guid? id, ImageWork work)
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
