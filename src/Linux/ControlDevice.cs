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

    /// <summary>The queue of an iSCSI LUN, and what a gigabit carries in 70 ms.</summary>
    internal const int RingRequestsMax = 32, RingBytesMax = 8 << 20;

    readonly DirectBlockDevice device;
    readonly DeviceLane leases;

    /// <summary>A file of leases alone needs no threads for these.</summary>
    readonly Lazy<DeviceLane> metadata, data;

    readonly Lock guard = new();

    /// <summary>Opened again, so that a term ends, and its lease is given back, while I/O of this lane hangs. The host id waits for it (R8).</summary>
    DirectBlockDevice? again;
    DeviceLane? aside;
    bool closed;

    public ControlDevice(DirectBlockDevice device)
    {
        this.device = device;
        leases = device.OpenLane("leases");
        metadata = new(() => device.OpenLane("metadata", inline: true));
        data = new(() => OpenData(device));
    }

    /// <summary>R7: a killed process does not stay for the writes of its rings. Only its lock does, and a new container with new device nodes would not see that.</summary>
    internal static bool HasHostsDeviceNodes => ShareMount.Of("/dev").FileSystem == "devtmpfs";

    public string Path => device.Path;

    public int SectorSize => device.SectorSize;

    public long SizeBytes => device.SizeBytes;

    public IPvArea Metadata => field ??= new PvArea(metadata.Value);

    public IDataDevice Data => data.Value;

    /// <exception cref="Refusal">Not a device, too small, no direct I/O, no permission: with the remedy.</exception>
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

    public ILeaseArea Window(long offsetBytes, long lengthBytes) => new LeaseWindow(leases, offsetBytes, lengthBytes);

    public ILeaseArea Aside(long offsetBytes, long lengthBytes) => new LeaseWindow(aside ?? OpenAside(), offsetBytes, lengthBytes);

    public bool TryLock(long offsetBytes, long lengthBytes) => device.TryLockRange(offsetBytes, lengthBytes);

    public void Unlock(long offsetBytes, long lengthBytes) => device.UnlockRange(offsetBytes, lengthBytes);

    public Task WhenControlWritesReturnedAsync() => Task.WhenAll(leases.WhenWritesReturnedAsync(), metadata.IsValueCreated ? metadata.Value.WhenWritesReturnedAsync() : Task.CompletedTask);

    public Task WhenAllWritesReturnedAsync() => Task.WhenAll(device.WhenWritesReturnedAsync(), again?.WhenWritesReturnedAsync() ?? Task.CompletedTask);

    public void Dispose()
    {
        device.Dispose();
        lock (guard)
        {
            closed = true;
            again?.Dispose();
        }
    }

    internal static DeviceLane OpenData(DirectBlockDevice device)
    {
        var lane = device.OpenLane("data", DataThreads);
        lane.RingPlaces = device.IsBlockDevice && !HasHostsDeviceNodes ? null : new DevicePlaces(RingRequestsMax, RingBytesMax);
        return lane;
    }

    DeviceLane OpenAside()
    {
        // Not under the lock: a device that does not answer must not keep this one from being closed.
        var opened = device.OpenAgain();
        lock (guard)
        {
            if (closed || again is not null)
            {
                opened.Dispose();
                return aside ?? throw new ObjectDisposedException(nameof(ControlDevice), $"{Path} is closed.");
            }
            again = opened;
            return aside = opened.OpenLane("aside", threads: 1);
        }
    }
}
