namespace OvirtSpm.VolumeOps.Images;

/// <summary>Frees the extents beyond the last used cluster of a thin volume.</summary>
/// <remarks>
/// The reduction is a single commit, so it needs no recovery. R9: no host has the volume mapped while the SPM holds it, and the tool that
/// measured it has exited.
/// </remarks>
sealed class ImageReduction(ImageWork work, IImageTool tool, GrowthPolicy policy)
{
    public async Task<VolumeInfo> ReduceAsync(VolumeInfo volume, int? generation, CancellationToken stop)
    {
        ImageWork.Cow(ImageWork.Usable(volume, "cannot be reduced"), "cannot be reduced");
        using var locked = work.Locks.Take([volume.Uuid]);
        await using var hold = await work.HoldAsync([volume]);
        volume = ImageWork.Cow(ImageWork.Usable(ImageWork.Expect(work.Find(volume.Name), generation), "cannot be reduced"),
            "cannot be reduced");
        var used = await tool.EndOffsetAsync(work.Layer(volume), stop);
        var optimal = CowSizes.OptimalBytes(
            used, volume.Slot!.CapacityBytes, isLeaf: work.ChildrenOf(volume).Count == 0 && volume.Slot.Role == VolumeRole.Leaf, policy.MinimumChunkBytes, work.ExtentBytes);
        if (optimal < volume.AllocatedBytes)
        {
            await work.ReduceAsync(volume, optimal);
        }
        if (generation is not null)
        {
            await work.WriteSlotAsync(volume, slot => ImageWork.Raise(slot, generation));
            work.Fenced(volume.Name);
        }
        return work.Find(volume.Name);
    }
}
