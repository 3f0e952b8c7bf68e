using System.Runtime.InteropServices;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>A block device that is a volume, open for direct I/O.</summary>
sealed class VolumeDevice : IOpenFile
{
    /// <summary>The same number of I/O threads as for a volume file.</summary>
    const int Threads = 4;

    readonly DirectBlockDevice device;
    DeviceHandle? exclusive;

    VolumeDevice(DirectBlockDevice device, int sectorSize)
    {
        this.device = device;
        Data = new ThinData(device.OpenLane("volume", Threads), sectorSize, ThinData.ChunkOf(device.Geometry.Number));
    }

    public IDataDevice Data { get; }

    /// <exception cref="IOException">The device cannot be opened, or is too small.</exception>
    public static VolumeDevice Open(string path, bool readOnly, int sectorSize, long sizeBytes)
    {
        try
        {
            return new VolumeDevice(DirectBlockDevice.Open(path, readOnly, minimumBytes: sizeBytes), sectorSize);
        }
        catch (DeviceRefusedException refused)
        {
            throw new IOException(refused.Message, refused);
        }
    }

    /// <summary>
    /// Opens the device with O_EXCL, which excludes mounts and stacked devices, but not QEMU, which does not use that flag.
    /// </summary>
    public bool TryLock()
    {
        var descriptor = Libc.open(device.Path, Libc.O_RDONLY | Libc.O_CLOEXEC | Libc.O_EXCL, 0);
        if (descriptor < 0)
        {
            return Marshal.GetLastPInvokeError() is var errno && errno == Errno.EBUSY ? false : throw new IOException($"{device.Path} cannot be locked: {Errno.Text(errno)}.", errno);
        }
        exclusive = new DeviceHandle(descriptor);
        return true;
    }

    public Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync() => Task.FromResult<IReadOnlyList<(long, long)>>([(0, device.SizeBytes)]);

    public Task ResizeAsync(long sizeBytes) => throw new IOException(
        $"{device.Path} is a device: its size is determined by its volume group.");

    public Task WhenWritesReturnedAsync() => device.WhenWritesReturnedAsync();

    public void Dispose()
    {
        exclusive?.Dispose();
        device.Dispose();
    }
}
