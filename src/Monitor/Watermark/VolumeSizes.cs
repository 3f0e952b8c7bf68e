namespace OvirtSpm.Monitor.Watermark;

/// <summary>What this host knows about a volume without asking QEMU. All in bytes.</summary>
/// <param name="AllocatedBytes">Usable on this host now: the size of the loaded table, not of what the SPM has promised.</param>
/// <param name="MaximumBytes">The size beyond which the volume is never extended.</param>
/// <param name="HighestWrittenBytes">The last known end of the image; 0 if unknown.</param>
/// <param name="NominalBytes">The most that the image needs without fragmentation; null if that is the maximum size.</param>
public readonly record struct VolumeSizes(long AllocatedBytes, long MaximumBytes, long HighestWrittenBytes = 0, long? NominalBytes = null);
