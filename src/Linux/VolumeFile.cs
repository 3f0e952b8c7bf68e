using System.Runtime.InteropServices;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Linux;

/// <summary>The file of a volume, open for direct I/O.</summary>
internal sealed unsafe class VolumeFile : IOpenFile
{
    /// <summary>The number of I/O threads per file. They serve copies and merges, which keep several requests in flight.</summary>
    const int Threads = 4;

    readonly DeviceHandle handle;
    readonly DirectBlockDevice device;
    bool isLocked;

    VolumeFile(DeviceHandle handle, DirectBlockDevice device, bool isSerial)
    {
        (this.handle, this.device) = (handle, device);
        Data = device.OpenLane("volume", isSerial ? 1 : Threads);
    }

    public IDataDevice Data { get; }

    /// <exception cref="IOException">The path is not a regular file, or cannot be opened.</exception>
    public static VolumeFile Open(
        string path, bool readOnly, int sectorSize, long mostBytes, Func<bool>? areWritesStopped = null, bool isSerial = false)
    {
        DeviceHandle? handle = null;
        try
        {
            // A symbolic link could point outside the domain, so the name itself and the opened file must have the same inode.
            FileStatus named, status;
            if (Libc.statx(Libc.AT_FDCWD, path, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_BASIC_STATS, &named) == 0 && (named.Mode & Libc.S_IFMT) != Libc.S_IFREG)
            {
                throw new IOException($"{path} is not a regular file.");
            }
            handle = DeviceOpening.OpenHandle(path, readOnly);
            if (Libc.statx(handle.Descriptor, "", Libc.AT_EMPTY_PATH, Libc.STATX_BASIC_STATS, &status) != 0 || (status.Mode & Libc.S_IFMT) != Libc.S_IFREG || status.Inode != named.Inode)
            {
                throw new IOException($"{path} is not a regular file, or has just been replaced.");
            }
            var bytes = (Math.Max((long)status.Size, mostBytes) + sectorSize - 1) / sectorSize * sectorSize;
            return new VolumeFile(handle, new DirectBlockDevice(
                handle, path, new DeviceGeometry(false, sectorSize, bytes, ZeroIsFast: true) { Grows = true }, readOnly)
            {
                AreWritesStopped = areWritesStopped ?? (() => false),
            }, isSerial);
        }
        catch (DeviceRefusedException refused)
        {
            throw new IOException(refused.Message, refused);
        }
        catch
        {
            handle?.Dispose();
            throw;
        }
    }

    public bool TryLock() => isLocked = device.TryLockRange(ImageLocks.First, ImageLocks.Length);

    public bool IsLockedByOthers() => ImageLocks.IsAnyTaken(handle);

    public Task ResizeAsync(long sizeBytes) => device.UseAsync(descriptor => Libc.ftruncate(descriptor, sizeBytes) != 0 || Libc.fsync(descriptor) != 0
        ? throw new IOException(
            $"{device.Path} cannot be resized to {sizeBytes} bytes: {Errno.Text(Marshal.GetLastPInvokeError())}.") : true);

    public Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync() => device.UseAsync<IReadOnlyList<(long, long)>>(descriptor =>
    {
        var found = new List<(long, long)>();
        for (var at = 0L; ;)
        {
            var data = Libc.lseek(descriptor, at, Libc.SEEK_DATA);
            if (data < 0)
            {
                return Marshal.GetLastPInvokeError() is var errno and not Errno.ENXIO ? throw new IOException(
                    $"{device.Path}: its data extents cannot be read: {Errno.Text(errno)}.", errno) : found;
            }
            at = Libc.lseek(descriptor, data, Libc.SEEK_HOLE);
            if (at <= data)
            {
                throw new IOException(
                    $"{device.Path}: the end of its data cannot be determined: {Errno.Text(Marshal.GetLastPInvokeError())}.");
            }
            found.Add((data, at - data));
        }
    });

    /// <remarks>A file system that stores whole seconds could give two writes, one on each side of a backup, the same time.</remarks>
    public Task<string?> VersionAsync() => device.UseAsync(descriptor =>
    {
        FileStatus status;
        return Libc.statx(descriptor, "", Libc.AT_EMPTY_PATH | Libc.AT_STATX_FORCE_SYNC, Libc.STATX_BASIC_STATS, &status) == 0
            && status.ModifiedNanoseconds != 0
            ? $"{status.Inode} {status.Size} {status.ModifiedSeconds} {status.ModifiedNanoseconds}" : null;
    });

    public Task WhenWritesReturnedAsync() => device.WhenWritesReturnedAsync();

    public void Dispose()
    {
        // Unlock explicitly: the lane's threads keep the file open a moment longer, and the caller may start a guest on it at once.
        if (isLocked && device.OutstandingWrites == 0)
        {
            device.UnlockRange(ImageLocks.First, ImageLocks.Length);
        }
        device.Dispose();
    }
}
