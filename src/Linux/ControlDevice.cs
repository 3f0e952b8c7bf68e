using OvirtSpm.Coordination;
using OvirtSpm.Leases;
using OvirtSpm.Linux.Rings;
using OvirtSpm.LvmMetadata;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Linux;

/// <summary>A device or file with three lanes: leases and records, metadata, data.</summary>
class ControlDevice : IControlDevice
{
    /// <summary>QEMU keeps up to 16 requests in flight per disk; more threads than this only queue in the device.</summary>
    const int DataThreads = 8;

    /// <summary>The queue depth of an iSCSI LUN, and the bytes that a gigabit link carries in 70 ms.</summary>
    internal const int RingRequestsMax = 32, RingBytesMax = 8 << 20;

    readonly DirectBlockDevice device;
    readonly DeviceLane leases;

    /// <summary>Lazy, so that a file that contains only leases starts no threads for these lanes.</summary>
    readonly Lazy<DeviceLane> metadata, data;

    readonly Lock guard = new();

    /// <summary>
    /// A second open file for <see cref="Aside"/>, so that its hung I/O does not block releasing the SPM lease. Releasing the host id does
    /// wait for it (R8).
    /// </summary>
    DirectBlockDevice? asideDevice;
    DeviceLane? aside;
    bool closed;

    public ControlDevice(DirectBlockDevice device)
    {
        this.device = device;
        leases = device.OpenLane("leases");
        metadata = new(() => device.OpenLane("metadata", inline: true));
        data = new(() => OpenData(device));
    }

    /// <summary>
    /// Whether /dev is the host's own. R7: a killed process exits without waiting for its io_uring writes, and only its lock reveals them.
    /// A container with its own device nodes would not see that lock.
    /// </summary>
    internal static bool HasHostsDeviceNodes => ShareMount.Of("/dev").FileSystem == "devtmpfs";

    public string Path => device.Path;

    public int SectorSize => device.SectorSize;

    public long SizeBytes => device.SizeBytes;

    public IPvArea Metadata => field ??= new PvArea(metadata.Value);

    public IDataDevice Data => data.Value;

    /// <exception cref="Refusal">The path is not a device, is too small, lacks direct I/O or is not accessible.</exception>
    internal static DirectBlockDevice OpenDevice(string path, bool readOnly, int? sectorSize, long minimumBytes = 0)
    {
        try
        {
            return DirectBlockDevice.Open(path, readOnly, sectorSize, minimumBytes);
        }
        catch (DeviceRefusedException refused)
        {
            throw new Refusal(RefusalCode.Conflict, refused.Message);
        }
    }

    /// <inheritdoc cref="DirectBlockDevice.RefreshSizeAsync"/>
    public Task RefreshSizeAsync() => device.RefreshSizeAsync();

    /// <inheritdoc cref="DirectBlockDevice.MeasureAsync"/>
    public Task<long> MeasureAsync() => device.MeasureAsync();

    public ILeaseArea Window(long offsetBytes, long lengthBytes) => new LeaseWindow(leases, offsetBytes, lengthBytes);

    public ILeaseArea Aside(long offsetBytes, long lengthBytes) => new LeaseWindow(aside ?? OpenAside(), offsetBytes, lengthBytes);

    public bool TryLock(long offsetBytes, long lengthBytes) => device.TryLockRange(offsetBytes, lengthBytes);

    public void Unlock(long offsetBytes, long lengthBytes) => device.UnlockRange(offsetBytes, lengthBytes);

    public Task WhenControlWritesReturnedAsync() => Task.WhenAll(leases.WhenWritesReturnedAsync(), metadata.IsValueCreated ? metadata.Value.WhenWritesReturnedAsync() : Task.CompletedTask);

    public Task WhenAllWritesReturnedAsync() =>
        Task.WhenAll(device.WhenWritesReturnedAsync(), asideDevice?.WhenWritesReturnedAsync() ?? Task.CompletedTask);

    public void StopWrites() => device.AreWritesStopped = () => true;

    public void Dispose()
    {
        device.Dispose();
        lock (guard)
        {
            closed = true;
            asideDevice?.Dispose();
        }
    }

    internal static DeviceLane OpenData(DirectBlockDevice device)
    {
        var lane = device.OpenLane("data", DataThreads);
        lane.RingLimiter = device.IsBlockDevice && !HasHostsDeviceNodes ? null : new InFlightLimiter(RingRequestsMax, RingBytesMax);
        return lane;
    }

    DeviceLane OpenAside()
    {
        // Open outside the lock, so that an unresponsive device cannot block Dispose.
        var opened = device.OpenAgain();
        lock (guard)
        {
            if (closed || asideDevice is not null)
            {
                opened.Dispose();
                return aside ?? throw new ObjectDisposedException(nameof(ControlDevice), $"{Path} is closed.");
            }
            asideDevice = opened;
            return aside = opened.OpenLane("aside", threads: 1);
        }
    }
}
