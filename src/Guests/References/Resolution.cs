namespace OvirtSpm.Guests.References;

/// <summary>The volume that a <see cref="DiskReference"/> stands for now.</summary>
/// <param name="Volume">The top of the disk, or the snapshot; null if that is gone.</param>
/// <param name="IsPresumed">Only a backing volume leads there, which the guest's disk may have shared with another one.</param>
/// <param name="WhyGone">A clause for a message.</param>
sealed record Resolution(VolumeInfo? Volume, bool IsPresumed = false, string? WhyGone = null)
{
    public static Resolution Deleted { get; } = new(Volume: null, WhyGone: "it may have been deleted");

    public static Resolution Merged { get; } = new(Volume: null, WhyGone: "its snapshot has been merged or deleted");

    /// <param name="volume">Null if the disk was not found.</param>
    public static Resolution Of(VolumeInfo? volume) => volume is null ? Deleted : new(volume);
}
