using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>A LUN (block device or regular file) that is open for direct I/O.</summary>
/// <remarks>
/// The page cache would hide other hosts' writes and delay ours arbitrarily. I/O goes through lanes (<see cref="OpenLane"/>) with dedicated
/// threads, so that a stuck device does not block the thread pool and queued guest data does not delay a lease. All lanes share one open
/// file description, which holds the locks of <see cref="TryLockRange"/> (R7) and is closed only after its last I/O completes.
/// </remarks>
public sealed class DirectBlockDevice : IDisposable
{
    readonly DeviceHandle handle;
    readonly Lock guard = new();
    readonly List<DeviceLane> lanes = [];
    bool closed;

    internal DirectBlockDevice(DeviceHandle handle, string path, DeviceGeometry geometry, bool readOnly)
    {
        this.handle = handle;
        Path = path;
        Geometry = geometry;
        ReadOnly = readOnly;
    }

    public string Path { get; }

    public bool ReadOnly { get; }

    public bool IsBlockDevice => Geometry.IsBlockDevice;

    /// <summary>The sector size in bytes: 512 or 4096.</summary>
    public int SectorSize => Geometry.SectorSize;

    /// <summary>The size when the device was opened or last refreshed. Requests beyond it are rejected.</summary>
    public long SizeBytes => Geometry.SizeBytes;

    /// <summary>Writes (zeroing and discards included) of all lanes that were accepted and have not returned.</summary>
    /// <remarks>R8: while this is not 0, neither the SPM lease nor the host id may be released.</remarks>
    public int OutstandingWrites
    {
        get
        {
            lock (guard)
            {
                return lanes.Sum(lane => lane.OutstandingWrites);
            }
        }
    }

    internal DeviceGeometry Geometry { get; private set; }

    /// <summary>R57: while this returns true, the lanes fail every write without issuing it.</summary>
    internal Func<bool> AreWritesStopped { get; set; } = () => false;

    /// <summary>Updates <see cref="SizeBytes"/> if the device has grown.</summary>
    /// <exception cref="IOException">The kernel did not report the device's size.</exception>
    public async Task RefreshSizeAsync()
    {
        var sizeBytes = await MeasureAsync();
        Geometry = Geometry with { SizeBytes = Math.Max(SizeBytes, sizeBytes) };
    }

    /// <summary>The size that the kernel reports at this moment.</summary>
    /// <exception cref="IOException">The kernel did not report the device's size.</exception>
    public Task<long> MeasureAsync() => UseAsync(_ =>
    {
        try
        {
            return DeviceOpening.Measure(handle, Path, SectorSize).SizeBytes;
        }
        catch (DeviceRefusedException refused)
        {
            throw new IOException(refused.Message, refused);
        }
    });

    /// <param name="sectorSize">
    /// For a regular file, 512 (the default) or 4096. For a block device it must match the device, if specified.
    /// </param>
    /// <param name="minimumBytes">A smaller device is rejected.</param>
    /// <exception cref="DeviceRefusedException"/>
    public static DirectBlockDevice Open(string path, bool readOnly = false, int? sectorSize = null, long minimumBytes = 0) =>
        DeviceOpening.Open(path, readOnly, sectorSize, minimumBytes);

    /// <summary>Opens a second file description for the same device or file, even if its path has changed.</summary>
    /// <exception cref="DeviceRefusedException"/>
    public DirectBlockDevice OpenAgain()
    {
        var held = false;
        handle.DangerousAddRef(ref held);
        try
        {
            return new DirectBlockDevice(DeviceOpening.OpenHandle($"/proc/self/fd/{handle.Descriptor}", ReadOnly), Path, Geometry, ReadOnly)
            {
                AreWritesStopped = () => AreWritesStopped(),
            };
        }
        finally
        {
            handle.DangerousRelease();
        }
    }

    /// <param name="name">For messages and thread names: "leases", "metadata", "data".</param>
    /// <param name="threads">The number of concurrent blocking I/Os.</param>
    /// <param name="inline">
    /// Run continuations on the thread that did the I/O. A chain of I/Os (about ten in a commit) then needs no thread pool wakeups, but the
    /// callers must not block or compute for long.
    /// </param>
    public DeviceLane OpenLane(string name, int threads = 2, bool inline = false)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(threads);
        lock (guard)
        {
            ObjectDisposedException.ThrowIf(closed, this);
            var lane = new DeviceLane(this, handle, name, threads, inline);
            lanes.RemoveAll(old => old.IsStopped);
            lanes.Add(lane);
            return lane;
        }
    }

    /// <summary>Takes an exclusive lock (F_OFD_SETLK) on a byte range, without waiting.</summary>
    /// <remarks>
    /// R7: the lock belongs to the open file description that writes, so the kernel keeps it, even after SIGKILL, until the last write
    /// completes. It is visible to all local processes that open the same device node or file, but not through another node of the same
    /// device (a container's private /dev) or the file behind a loop device.
    /// </remarks>
    /// <returns>False if another open file description holds a conflicting lock.</returns>
    /// <exception cref="IOException">The lock call failed, for example because the file system does not support OFD locks.</exception>
    public bool TryLockRange(long offsetBytes, long lengthBytes) => SetLock(Libc.F_WRLCK, offsetBytes, lengthBytes);

    /// <summary>Releases a lock before the device is closed.</summary>
    public void UnlockRange(long offsetBytes, long lengthBytes) => SetLock(Libc.F_UNLCK, offsetBytes, lengthBytes);

    /// <summary>Completes once each lane has had a moment with no write in flight. Continuous writes can delay this indefinitely.</summary>
    public Task WhenWritesReturnedAsync()
    {
        lock (guard)
        {
            return Task.WhenAll(lanes.Select(lane => lane.WhenWritesReturnedAsync()));
        }
    }

    /// <summary>Runs a blocking call with the file descriptor on a dedicated thread, outside any lane.</summary>
    internal Task<T> UseAsync<T>(Func<int, T> call)
    {
        var held = false;
        handle.DangerousAddRef(ref held);
        return Task.Factory.StartNew(() =>
        {
            try
            {
                return call(handle.Descriptor);
            }
            finally
            {
                handle.DangerousRelease();
            }
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Rejects new I/O. Queued I/O still runs, and the locks are released when the last of it completes.</summary>
    public void Dispose()
    {
        lock (guard)
        {
            closed = true;
            foreach (var lane in lanes)
            {
                lane.Dispose();
            }
        }

        handle.Dispose();
    }

    unsafe bool SetLock(short type, long offsetBytes, long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offsetBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(lengthBytes);
        var wanted = new FileLock { Type = type, Whence = Libc.SEEK_SET, Start = offsetBytes, Length = lengthBytes };
        var held = false;
        handle.DangerousAddRef(ref held);
        try
        {
            while (Libc.fcntl(handle.Descriptor, Libc.F_OFD_SETLK, &wanted) != 0)
            {
                switch (Marshal.GetLastPInvokeError())
                {
                    case Errno.EINTR:
                        continue;
                    case Errno.EAGAIN or Errno.EACCES:
                        return false;
                    case var errno:
                        throw new IOException(
                            $"Bytes {offsetBytes} to {offsetBytes + lengthBytes - 1} of {Path} cannot be locked: {Errno.Text(errno)}. "
                                + "Without the lock two nodes on this host could use the same host id; "
                                + "use a block device or a local file system.");
                }
            }

            return true;
        }
        finally
        {
            handle.DangerousRelease();
        }
    }
}
