namespace OvirtSpm.Guests.Attachments;

/// <summary>A disk element that matches the pool.</summary>
/// <param name="Chain">The volumes that it stands for, the top first.</param>
sealed record VerifiedDisk(PoolDisk Disk, IReadOnlyList<VolumeInfo> Chain)
{
    public VolumeInfo Top => Chain[0];
}
