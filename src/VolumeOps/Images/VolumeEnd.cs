using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <param name="EndOffset">Null where <paramref name="Problem"/> says why.</param>
/// <param name="ActiveOn">Hosts that have it open: their QEMU is ahead of what lies here, the end is a lower bound.</param>
sealed record VolumeEnd(
    string Volume, string? Alias, long? EndOffset, long AllocatedBytes, int Reads, bool Dirty, EndMethod? Method,
    IReadOnlyList<string> ActiveOn, string? Problem);
