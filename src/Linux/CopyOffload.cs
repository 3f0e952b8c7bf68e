using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Copies ranges into one file with copy_file_range, if the file system or its server does the work. The calls block.</summary>
/// <remarks>Elsewhere the call succeeds too, but the kernel copies through the page cache, and zeros do not become holes.</remarks>
sealed unsafe class CopyOffload(DeviceHandle target, string path)
{
    readonly ConcurrentDictionary<DeviceHandle, bool> offloadedSources = [];

    /// <returns>0, or an errno. After an error, a part of the range may have been copied.</returns>
    public int Copy(DeviceHandle source, long sourceOffsetBytes, long offsetBytes, long lengthBytes)
    {
        if (!offloadedSources.GetOrAdd(source, IsOffloaded))
        {
            return Errno.EOPNOTSUPP;
        }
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

    bool IsOffloaded(DeviceHandle source) => FileSystemType.Of(target.Descriptor) switch
    {
        Libc.BTRFS_SUPER_MAGIC or Libc.XFS_SUPER_MAGIC => CanShareBlocks(source),
        Libc.NFS_SUPER_MAGIC => ServerCopies(),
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

    bool ServerCopies()
    {
        try
        {
            return ShareMount.Of(Path.GetDirectoryName(path)!).ServerCopies;
        }
        catch (Refusal)
        {
            return false;
        }
    }
}
