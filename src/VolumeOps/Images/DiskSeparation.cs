namespace OvirtSpm.VolumeOps.Images;

/// <summary>R52: labels the layers that a deletion, a pull or a move separates from their disk, so that none takes its id.</summary>
/// <remarks>A caller has locked the volume that leaves. Only a deletion has locked that volume's parent too.</remarks>
static class DiskSeparation
{
    /// <param name="condemned">The layers that are deleted with the top, newest first.</param>
    public static async Task BeforeDeletionAsync(VolumeInfo top, List<VolumeInfo> condemned, ImageWork work)
    {
        var (parent, disks) = (work.Find((condemned.LastOrDefault() ?? top).Parent), DiskMap.Of(work.Volumes));
        // A parent may inherit the id of a deleted disk.
        if (parent is not null && disks.HolderOfIdOf(parent)?.Uuid != top.Uuid)
        {
            await WriteAsync(LabelsForParent(parent, top, work), [top.Uuid, top.Parent], work);
        }
        // Without a label, a volume on the base snapshot of a deleted branch would be taken for the original disk.
        disks = DiskMap.Of(work.Volumes);
        var leftovers = disks.BasesOfBranch(top).ExceptBy(condemned.Select(one => one.Uuid), layer => layer.Uuid);
        await WriteAsync([.. leftovers.Select(layer => new Label(layer, disks.IdOf(top)))], [top.Uuid, top.Parent], work);
    }

    /// <summary>A pull separates only after its commit decision, when it can no longer be refused.</summary>
    public static void RequireRoomForPull(VolumeInfo parent, VolumeInfo pulled, LiveMark mark, ImageWork work)
    {
        foreach (var (volume, id) in LabelsForParent(parent, pulled, work))
        {
            ImageWork.RefuseOverfull(
                volume, DiskIds.What, slot => (volume.Uuid == pulled.Uuid ? mark.On(slot) : slot).WithDiskId(id).Longest());
        }
    }

    public static Task AfterPullAsync(VolumeInfo pulled, ImageWork work) =>
        WriteAsync(LabelsForParent(work.Find(pulled.Parent), pulled, work), [pulled.Uuid], work);

    /// <summary>Takes the ids of former disks from the parents that a move takes along, because those disks can return here.</summary>
    /// <param name="leaving">The disk's top, and those of its layers that the caller has locked.</param>
    public static Task OfCarriedAsync(IReadOnlyList<VolumeInfo> leaving, ImageWork work)
    {
        var disks = DiskMap.Of(work.Volumes);
        var former = LayersBelow(leaving[0], work).Where(layer => DiskMap.HasOwnName(layer) && disks.IdOf(layer) is null);
        return GiveNewIdsAsync(former, leaving, work);
    }

    /// <summary>Takes the id of a disk that moves to another domain from the layers that stay, which could become disks here.</summary>
    /// <param name="leaving">The disk's top, and the layers that move with it.</param>
    public static Task OfLeftBehindAsync(IReadOnlyList<VolumeInfo> leaving, ImageWork work)
    {
        var (top, disks) = (leaving[0], DiskMap.Of(work.Volumes));
        // A layer that was copied and also stays has the UUID of its copy, so only a label tells the two apart.
        var copied = top.Mark?.Text == LiveMark.WithSnapshots ? LayersBelow(top, work) : [];
        var staying = disks.HeirsOf(top).Concat(copied).ExceptBy(leaving.Select(one => one.Uuid), layer => layer.Uuid);
        return GiveNewIdsAsync(staying, leaving, work);
    }

    /// <remarks>It omits a template, and the layers that are marked as spare.</remarks>
    static IEnumerable<VolumeInfo> LayersBelow(VolumeInfo top, ImageWork work) =>
        SnapshotList.WithoutTemplate(work.Chain(top)).Skip(1).Where(layer => layer.Mark is null);

    /// <summary>A parent needs an id of its own before it loses a child and becomes a disk beside the one that it was part of.</summary>
    /// <returns>The labels in the order in which they must be written.</returns>
    static List<Label> LabelsForParent(VolumeInfo? parent, VolumeInfo leaving, ImageWork work)
    {
        var disks = DiskMap.Of(work.Volumes);
        if (parent?.Slot is not { Role: not VolumeRole.Shared } slot || slot.IsSnapshot() || disks.HolderOfIdOf(parent) is not { } holder)
        {
            return [];
        }
        if (disks.IdOf(parent) != disks.IdOf(holder))
        {
            return [NewId(parent, work)];
        }
        if (SnapshotList.ChainOf(holder, work.Volumes).All(layer => layer.Uuid != leaving.Uuid))
        {
            // The holder is based on this parent, which therefore stays one.
            return [];
        }
        // An unlabeled top would inherit the parent's new label.
        return [new(holder, disks.IdOf(holder)), NewId(parent, work)];
    }

    static Label NewId(VolumeInfo layer, ImageWork work) => new(layer, SeparatedId.For(layer, work.NewUuid()));

    static Task GiveNewIdsAsync(IEnumerable<VolumeInfo> layers, IEnumerable<VolumeInfo> locked, ImageWork work) =>
        WriteAsync([.. layers.Select(layer => NewId(layer, work))], locked.Select(one => one.Uuid), work);

    /// <param name="locked">The volumes that the caller has locked.</param>
    static async Task WriteAsync(List<Label> labels, IEnumerable<Guid> locked, ImageWork work)
    {
        using var others = work.Locks.Take(labels.Select(label => label.Volume.Uuid).Except(locked));
        foreach (var (volume, id) in labels)
        {
            await DiskIds.WriteAsync(volume, id, work);
        }
    }

    sealed record Label(VolumeInfo Volume, Guid? Id);
}
