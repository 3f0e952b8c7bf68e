namespace OvirtSpm.VolumeOps.Images;

/// <summary>Computes the volume sizes that a disk needs, by oVirt's rules for block storage.</summary>
static class SizeRequirement
{
    /// <param name="contentBytes">The size of a qcow2 image with the disk's contents, as qemu-img measures it.</param>
    public static MeasureReply Of(long capacityBytes, long contentBytes, GrowthPolicy policy, long extentBytes)
    {
        var capacity = CowSizes.RoundCapacity(capacityBytes);
        return new MeasureReply(
            capacityBytes, contentBytes,
            CowSizes.OptimalBytes(contentBytes, capacity, isLeaf: true, policy.MinimumChunkBytes, extentBytes),
            CowSizes.OptimalBytes(contentBytes, capacity, isLeaf: false, policy.MinimumChunkBytes, extentBytes),
            CowSizes.MaximumBytes(capacity, extentBytes),
            CowSizes.RawBytes(capacityBytes, extentBytes));
    }
}
