namespace OvirtSpm.DataPath.Disks;

/// <summary>One volume of a disk, as a guest opens it.</summary>
/// <param name="Path">The node's socket, the block device, or the file.</param>
sealed record DiskLayer(Guid Volume, string Path, bool IsDevice, bool IsRaw, bool ReadOnly)
{
    /// <summary>The path is that of a regular file.</summary>
    public bool IsFile { get; init; }

    /// <summary>The virtual size; 0 if it is unknown.</summary>
    public long CapacityBytes { get; init; }

    /// <summary>The L2 cache that covers the whole disk, even with subclusters; null for QEMU's default of 32 MiB.</summary>
    /// <remarks>
    /// QEMU allocates memory only for the tables in use. The largest disks keep the default: a full cache could take too much memory, and
    /// a large partial one is slow, because QEMU splits it into entries of 4 KiB and searches all of them on each miss.
    /// </remarks>
    public long? L2CacheBytes => !IsRaw && CapacityBytes is > 128L << 30 and <= 16L << 40 ? ((CapacityBytes >> 32) + 2) << 20 : null;

    /// <summary>Files keep QEMU's threads: with native AIO, an allocating write or a silent NFS server blocks its main loop.</summary>
    public bool UsesNativeAio => IsDevice && !IsFile;

    public bool IsSocket => !IsFile && !IsDevice;
}
