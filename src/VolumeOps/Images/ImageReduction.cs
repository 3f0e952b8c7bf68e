using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Frees the extents beyond the last used cluster of a thin volume.</summary>
/// <remarks>The reduction is a single commit, so it needs no recovery.</remarks>
sealed class ImageReduction(ImageWork work, IImageTool tool, GrowthPolicy policy)
{
    const string What = "cannot be reduced";

    public async Task<VolumeInfo> ReduceAsync(VolumeInfo volume, int? generation, CancellationToken stop)
    {
        ImageWork.Cow(ImageWork.Usable(volume, What), What);
        // The parent is locked too, because a live merge of the parent writes to this volume's header.
        using var locked = work.LockLeaving(volume);
        volume = work.Find(volume.Name);
        var isReadOnly = volume.Slot?.Role == VolumeRole.Shared || work.ChildrenOf(volume).Any(child => child.Tags.IsUsable);
        if (isReadOnly && work.AllocatesAhead)
        {
            RefuseLiveOperations(Checked(volume, generation));
            await work.ReduceReadOnlyAsync(volume);
            return await FinishAsync(volume, generation);
        }
        // R9: no host has the volume mapped while the SPM holds it, and the tool that measures it exits before the commit.
        await using var hold = await work.HoldAsync([volume]);
        volume = Checked(volume, generation);
        var used = await tool.EndOffsetAsync(work.Layer(volume), stop);
        var isLeaf = work.ChildrenOf(volume).Count == 0 && volume.Slot!.Role == VolumeRole.Leaf;
        var optimal = CowSizes.OptimalBytes(used, volume.Slot!.CapacityBytes, isLeaf, policy.MinimumChunkBytes, work.ExtentBytes);
        if (optimal < volume.AllocatedBytes)
        {
            await work.ReduceAsync(volume, optimal);
        }
        return await FinishAsync(volume, generation);
    }

    VolumeInfo Checked(VolumeInfo volume, int? generation) =>
        ImageWork.Cow(ImageWork.Usable(ImageWork.Expect(work.Find(volume.Name), generation), What), What);

    /// <summary>R51: a mark on a child or on the parent lets a host make the volume writable without asking the SPM again.</summary>
    void RefuseLiveOperations(VolumeInfo volume)
    {
        foreach (var neighbor in work.ChildrenOf(volume).Append(work.Find(volume.Parent)).OfType<VolumeInfo>())
        {
            if (neighbor.Mark is { } mark && volume.Slot!.Role != VolumeRole.Shared)
            {
                throw Refusal.Conflict($"volume {volume.Name} {What}, because of volume {neighbor.Name}: {LiveMarks.Describe(mark)}.")
                    .Because(LiveMarks.Busy);
            }
        }
    }

    async Task<VolumeInfo> FinishAsync(VolumeInfo volume, int? generation)
    {
        if (generation is not null)
        {
            await work.WriteSlotAsync(volume, slot => ImageWork.Raise(slot, generation));
        }
        work.Fenced(volume.Name);
        return work.Find(volume.Name);
    }
}
