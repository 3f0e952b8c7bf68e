using OvirtSpm.Monitor.Watermark;

namespace OvirtSpm.Monitor.Guests;

/// <summary>One disk of one guest, for status pages and metrics. Sizes in bytes.</summary>
/// <param name="NodeName">The block node at the protocol layer, whose offsets are offsets in the volume.</param>
/// <param name="PausedForSpace">QEMU paused the guest because a write to this disk failed with ENOSPC.</param>
/// <param name="Failed">QEMU paused the guest because of any other I/O error on this disk.</param>
/// <param name="ThresholdBytes">The write threshold that is set in QEMU; null for none.</param>
/// <param name="LastLatency">The time from the threshold event until the larger size was usable; null before the first extend.</param>
/// <param name="ExtendLatency">
/// The slowly decaying maximum of the latencies, which the growth policy uses; zero before the first extend.
/// </param>
/// <param name="Detail">A readable explanation of the phase; may be empty.</param>
public sealed record DiskState(
    VolumeKey Volume, string NodeName, DiskPhase Phase, bool PausedForSpace, bool Failed,
    long AllocatedBytes, long MaximumBytes, long HighestWrittenBytes, long? ThresholdBytes,
    long Extends, TimeSpan? LastLatency, double BytesPerSecond, TimeSpan ExtendLatency, string Detail,
    double SustainedBytesPerSecond = 0);
