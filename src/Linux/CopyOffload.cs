using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Copies ranges into one file with copy_file_range, if the file system or its server does the work. The calls block.</summary>
/// <remarks>Elsewhere the call succeeds too, but the kernel copies through the page cache, and zeros do not become holes.</remarks>
sealed unsafe class CopyOffload(DeviceHandle target)
{
    /// <summary>The first range that an NFS server is asked to copy.</summary>
    const long ProbeBytes = 64 << 10;

    readonly ConcurrentDictionary<DeviceHandle, bool> offloadedSources = [];

    /// <returns>0, or an errno. After an error, a part of the range may have been copied.</returns>
    public int Copy(DeviceHandle source, long sourceOffsetBytes, long offsetBytes, long lengthBytes)
    {
        if (!offloadedSources.TryGetValue(source, out var isOffloaded))
        {
            isOffloaded = IsOffloaded(source, sourceOffsetBytes, offsetBytes, Math.Min(lengthBytes, ProbeBytes));
            offloadedSources[source] = isOffloaded;
        }
        return isOffloaded ? CopyRange(source, sourceOffsetBytes, offsetBytes, lengthBytes) : Errno.EOPNOTSUPP;
    }

    int CopyRange(DeviceHandle source, long sourceOffsetBytes, long offsetBytes, long lengthBytes)
    {
        // The kernel advances both offsets.
        for (var end = offsetBytes + lengthBytes; offsetBytes < end;)
        {
            var count = Libc.copy_file_range(
                source.Descriptor, &sourceOffsetBytes, target.Descriptor, &offsetBytes, (nuint)(end - offsetBytes), 0);
            if (count == 0)
            {
                return Errno.EINVAL; // the source ends within the range
            }
            if (count < 0 && Marshal.GetLastPInvokeError() is var errno and not Errno.EINTR)
            {
                return errno;
            }
        }
        return 0;
    }

    bool IsOffloaded(DeviceHandle source, long sourceOffsetBytes, long offsetBytes, long lengthBytes) =>
        FileSystemType.Of(target.Descriptor) switch
        {
            Libc.BTRFS_SUPER_MAGIC or Libc.XFS_SUPER_MAGIC => CanShareBlocks(source),
            Libc.NFS_SUPER_MAGIC => CanShareBlocks(source) || ServerCopies(source, sourceOffsetBytes, offsetBytes, lengthBytes),
            _ => false,
        };

    /// <summary>Clones the empty range at the source's end. XFS without reflinks refuses that, as does btrfs for unlike files.</summary>
    bool CanShareBlocks(DeviceHandle source)
    {
        var end = Libc.lseek(source.Descriptor, 0, Libc.SEEK_END);
        // This is struct file_clone_range: the source, its offset, the length, and the offset in the target.
        var range = stackalloc long[] { source.Descriptor, end, 0, 0 };
        return end >= 0 && Libc.ioctl(target.Descriptor, Libc.FICLONERANGE, range) == 0;
    }

    /// <summary>Copies a small range, and checks that this thread has written none of it.</summary>
    /// <remarks>COPY is optional in NFS 4.2. Without it, the kernel silently copies by itself, in serial requests of 64 KiB.</remarks>
    bool ServerCopies(DeviceHandle source, long sourceOffsetBytes, long offsetBytes, long lengthBytes) =>
        WrittenByThread() is { } before
        && CopyRange(source, sourceOffsetBytes, offsetBytes, lengthBytes) == 0 && WrittenByThread() == before;

    /// <returns>The kernel's count of the bytes that this thread has sent to any storage; null if it keeps none.</returns>
    static string? WrittenByThread() =>
        Sysfs.Text("/proc/thread-self/io")?.Split('\n').FirstOrDefault(line => line.StartsWith("write_bytes:", StringComparison.Ordinal));
}
