namespace OvirtSpm.Guests.Saves;

/// <summary>A disk element of a saved guest.</summary>
/// <param name="Top">The volume that it stands for now; null if its disk is gone.</param>
/// <param name="IsPresumed">Only a backing volume leads there.</param>
sealed record SavedDisk(PoolDisk Disk, VolumeInfo? Top, bool IsPresumed);
