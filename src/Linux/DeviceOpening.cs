using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Opens a LUN, or explains why a path cannot be used as one.</summary>
internal static unsafe class DeviceOpening
{
    public static DirectBlockDevice Open(string path, bool readOnly, int? sectorSize, long minimumBytes)
    {
        if (string.IsNullOrEmpty(path) || path.Contains('\0'))
        {
            throw new DeviceRefusedException(DeviceProblem.NotFound,
                "No device was specified. Specify the path of a block device or an image file.");
        }

        if (sectorSize is not (null or 512 or 4096))
        {
            throw new DeviceRefusedException(DeviceProblem.SectorSize, $"A sector size of {sectorSize} bytes is not supported; use 512 or 4096.");
        }

        // Using a single path loses the LUN when that path fails, and the multipath device has a separate cache to write back.
        if (!readOnly && new DeviceStack().MultipathOver(path) is { } multipath)
        {
            throw new DeviceRefusedException(DeviceProblem.PathOfMultipath,
                $"{path} is one path of the multipath device {multipath}. Specify that device instead: it survives a path failure.");
        }

        var handle = OpenHandle(path, readOnly);
        try
        {
            var geometry = Measure(handle, path, sectorSize);
            if (geometry.SizeBytes < Math.Max(minimumBytes, geometry.SectorSize))
            {
                throw new DeviceRefusedException(
                    DeviceProblem.TooSmall,
                    $"{path} has {geometry.SizeBytes} bytes, but at least {Math.Max(minimumBytes, geometry.SectorSize)} are required. "
                        + "Use a larger device, or enlarge the file with truncate.");
            }

            ProbeDirectRead(handle, path, geometry);
            return new DirectBlockDevice(handle, path, geometry, readOnly);
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    public static DeviceHandle OpenHandle(string path, bool readOnly)
    {
        var flags = (readOnly ? Libc.O_RDONLY : Libc.O_RDWR) | Libc.O_CLOEXEC;
        // Check the file type first: opening a FIFO would hang, and opening some character devices has side effects.
        IsBlockDevice(path);
        while (true)
        {
            var descriptor = Libc.open(path, flags | Libc.O_DIRECT, 0);
            if (descriptor >= 0)
            {
                return new DeviceHandle(descriptor);
            }

            switch (Marshal.GetLastPInvokeError())
            {
                case Errno.EINTR:
                    continue;
                case Errno.EINVAL:
                    throw NoDirectIo(path);
                case Errno.ENOENT:
                    throw new DeviceRefusedException(DeviceProblem.NotFound, $"{path} does not exist. Check the path and that the LUN is logged in (multipath -ll, iscsiadm -m session).");
                case var errno and (Errno.EACCES or Errno.EPERM or Errno.EROFS):
                    throw new DeviceRefusedException(
                        DeviceProblem.NoPermission,
                        $"{path} cannot be opened for {(readOnly ? "reading" : "reading and writing")}: {Errno.Text(errno)}. Run as root or as a member of the device's group.");
                case var errno:
                    throw new DeviceRefusedException(DeviceProblem.Failed,
                        $"{path} cannot be opened: {Errno.Text(errno)}. Check the kernel log for this device.");
            }
        }
    }

    /// <returns>False for a regular file, or a path that cannot be examined.</returns>
    /// <exception cref="DeviceRefusedException">The path is neither a block device nor a regular file.</exception>
    public static bool IsBlockDevice(string path)
    {
        FileStatus status;
        // If statx fails, the caller's open fails in the same way and reports the error.
        if (Libc.statx(Libc.AT_FDCWD, path, 0, Libc.STATX_TYPE, &status) != 0)
        {
            return false;
        }
        RefuseOtherKinds(path, status);
        return (status.Mode & Libc.S_IFMT) == Libc.S_IFBLK;
    }

    /// <summary>Checks, before a device is overwritten, that it is not mounted, used for swap, or held by another device.</summary>
    /// <exception cref="Refusal">The device is in use.</exception>
    public static void RefuseUsed(string path)
    {
        if (!IsBlockDevice(path))
        {
            return;
        }
        // On a block device, O_EXCL fails with EBUSY if the device is already claimed.
        var descriptor = Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_EXCL, 0);
        var isUsed = descriptor < 0 && Marshal.GetLastPInvokeError() == Errno.EBUSY;
        if (descriptor >= 0)
        {
            Libc.close(descriptor);
        }
        if (isUsed)
        {
            throw Refusal.Conflict(
                $"{path} is in use on this host: 'lsblk {path}' shows what uses it. Nothing was done. Specify an unused LUN.");
        }
    }

    /// <summary>Whether the path is a regular file. Symbolic links are followed.</summary>
    public static bool IsFile(string path)
    {
        FileStatus status;
        return Libc.statx(Libc.AT_FDCWD, path, 0, Libc.STATX_TYPE, &status) == 0 && (status.Mode & Libc.S_IFMT) == Libc.S_IFREG;
    }

    /// <summary>Returns a key that is equal for all paths to the same device or file.</summary>
    public static string IdentityOf(string path)
    {
        FileStatus status;
        if (Libc.statx(Libc.AT_FDCWD, path, 0, Libc.STATX_TYPE | Libc.STATX_INO, &status) != 0)
        {
            return path;
        }
        return (status.Mode & Libc.S_IFMT) == Libc.S_IFBLK
            ? $"device {status.DeviceMajor}:{status.DeviceMinor}"
            : $"file {status.FileSystemMajor}:{status.FileSystemMinor}:{status.Inode}";
    }

    /// <returns>The number of a block device, as <c>MAJOR:MINOR</c>; null for any other path.</returns>
    public static string? NumberOf(string path) =>
        File.Exists(path) && IdentityOf(path).Split(' ') is ["device", var number] ? number : null;

    static void RefuseOtherKinds(string path, FileStatus status)
    {
        if ((status.Mode & Libc.S_IFMT) is not (Libc.S_IFBLK or Libc.S_IFREG))
        {
            throw new DeviceRefusedException(DeviceProblem.NotADevice,
                $"{path} is neither a block device nor a regular file. Specify a file, or the LUN itself, such as /dev/mapper/<wwid>.");
        }
    }

    public static DeviceGeometry Measure(DeviceHandle handle, string path, int? sectorSize)
    {
        FileStatus status;
        if (Libc.statx(handle.Descriptor, "", Libc.AT_EMPTY_PATH, Libc.STATX_TYPE | Libc.STATX_SIZE, &status) != 0)
        {
            throw Failed(path, "statx", Marshal.GetLastPInvokeError());
        }

        RefuseOtherKinds(path, status);
        if ((status.Mode & Libc.S_IFMT) == Libc.S_IFREG)
        {
            var fileSector = sectorSize ?? 512;
            // Punching a hole zeroes quickly. On a file system without that, DeviceCalls falls back to writing zeros.
            return new DeviceGeometry(false, fileSector, (long)status.Size / fileSector * fileSector, ZeroIsFast: true);
        }

        int sector;
        ulong size;
        if (Libc.ioctl(handle.Descriptor, Libc.BLKSSZGET, &sector) != 0 || Libc.ioctl(handle.Descriptor, Libc.BLKGETSIZE64, &size) != 0)
        {
            throw Failed(path, "querying its size", Marshal.GetLastPInvokeError());
        }

        if (sector is not (512 or 4096) || (sectorSize ?? sector) != sector)
        {
            throw new DeviceRefusedException(
                DeviceProblem.SectorSize,
                $"{path} has sectors of {sector} bytes{(sectorSize is { } asked ? $", not {asked}" : "")}; "
                    + $"{(sector is 512 or 4096 ? "omit the sector size" : "only 512 and 4096 are supported, use another LUN")}.");
        }

        return new DeviceGeometry(true, sector, (long)size / sector * sector, ZeroIsFast: HasWriteZeroes(status))
        {
            DiscardStepBytes = DiscardStep(status),
            ForcesWrites = QueueLimit(status, "fua") is 1,
            Number = $"{status.DeviceMajor}:{status.DeviceMinor}",
        };
    }

    /// <summary>Whether the storage offloads zeroing (WRITE SAME, Write Zeroes), so that the kernel need not send the zeros.</summary>
    /// <remarks>False if unknown, which only costs time.</remarks>
    static bool HasWriteZeroes(FileStatus status) => QueueLimit(status, "write_zeroes_max_bytes") is > 0;

    /// <summary>
    /// The largest discard within the device's limit and R13's, rounded down to the granularity. An unknown limit is ignored.
    /// </summary>
    static long DiscardStep(FileStatus status)
    {
        var most = Math.Min(QueueLimit(status, "discard_max_bytes") ?? DeviceGeometry.LongestStepBytes, DeviceGeometry.LongestStepBytes);
        var unit = Math.Max(QueueLimit(status, "discard_granularity") ?? 1, 1);
        return most >= unit ? most / unit * unit : most;
    }

    static long? QueueLimit(FileStatus status, string name)
    {
        // A partition has no queue directory; it uses that of its parent disk.
        foreach (var place in (ReadOnlySpan<string>)["queue", "../queue"])
        {
            try
            {
                return long.TryParse(File.ReadAllText($"/sys/dev/block/{status.DeviceMajor}:{status.DeviceMinor}/{place}/{name}").Trim(), out var bytes) ? bytes : null;
            }
            catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
            {
                // Try the next directory.
            }
        }
        return null;
    }

    /// <summary>
    /// Tests a read at the smallest alignment in use: a file on 4096-byte sectors opens normally, but rejects 512-byte I/O.
    /// </summary>
    static void ProbeDirectRead(DeviceHandle handle, string path, DeviceGeometry geometry)
    {
        var sector = geometry.SectorSize;
        var memory = (byte*)NativeMemory.AlignedAlloc(4096, 4096);
        try
        {
            var offset = geometry.SizeBytes >= 2L * sector ? sector : 0;
            nint count;
            do
            {
                count = Libc.pread(handle.Descriptor, memory, (nuint)sector, offset);
            }
            while (count < 0 && Marshal.GetLastPInvokeError() == Errno.EINTR);

            if (count == sector)
            {
                return;
            }

            var errno = count < 0 ? Marshal.GetLastPInvokeError() : 0;
            throw errno switch
            {
                Errno.EINVAL when sector == 512 => new DeviceRefusedException(
                    DeviceProblem.SectorSize,
                        $"{path} rejects direct reads of 512 bytes: the underlying storage has larger sectors. Use a sector size of 4096."),
                Errno.EINVAL => NoDirectIo(path),
                0 => new DeviceRefusedException(DeviceProblem.Failed,
                    $"{path} returned {count} of {sector} bytes at {offset}: it is smaller than its reported size. Check the LUN."),
                _ => Failed(path, $"reading {sector} bytes at {offset}", errno),
            };
        }
        finally
        {
            NativeMemory.AlignedFree(memory);
        }
    }

    static DeviceRefusedException Failed(string path, string what, int errno) => new(
        DeviceProblem.Failed, $"{path}: {what} failed: {Errno.Text(errno)}. Check the paths to the storage and the kernel log.");

    static DeviceRefusedException NoDirectIo(string path) => new(
        DeviceProblem.NoDirectIo,
        $"The file system of {path} does not support direct I/O (O_DIRECT), without which leases are not safe. "
        + "Put the file on ext4 or xfs, or use a block device.");
}
