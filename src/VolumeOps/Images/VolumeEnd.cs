using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <param name="EndOffset">The end of the image; null if it is unknown, in which case <paramref name="Problem"/> gives the reason.</param>
/// <param name="ActiveOn">
/// The hosts that have the volume active. Their QEMU may be ahead of the stored metadata, so the end is a lower bound.
/// </param>
sealed record VolumeEnd(
    string Volume, string? Alias, long? EndOffset, long AllocatedBytes, int Reads, bool Dirty, EndMethod? Method,
    IReadOnlyList<string> ActiveOn, string? Problem);
