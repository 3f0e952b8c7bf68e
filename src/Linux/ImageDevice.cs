using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux;

/// <summary>A block device as a disk image. It is read with direct I/O, because another host may have written to it.</summary>
sealed class ImageDevice : IImageFile
{
    /// <summary>The index of "sectors written" in a device's stat file (Documentation/block/stat.rst).</summary>
    const int SectorsWritten = 6;

    readonly VolumeImage image;
    readonly string? number, written;

    /// <summary>A second, buffered descriptor for the device, which holds the QEMU image locks.</summary>
    readonly SafeFileHandle locks;

    ImageDevice(VolumeImage image, SafeFileHandle locks, string? number)
    {
        (this.image, this.locks, this.number) = (image, locks, number);
        // Flush dirty pages first, or their later writeback would look like a change.
        _ = Libc.fsync((int)locks.DangerousGetHandle());
        written = Written();
    }

    public long SizeBytes => image.SizeBytes;

    /// <summary>Detects only writes from this host.</summary>
    public bool HasChanged => Written() != written;

    public static ImageDevice Open(string path)
    {
        var device = DirectBlockDevice.Open(path, readOnly: true);
        try
        {
            var image = new VolumeImage(new SegmentTable([new VolumeSegment(device.OpenLane("image"), 0, device.SizeBytes)], 0, 0), device);
            return new ImageDevice(image, File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete), device.Geometry.Number);
        }
        catch
        {
            device.Dispose();
            throw;
        }
    }

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => image.ReadAsync(offsetBytes, buffer);

    public bool TryLockOutWriters() => ImageLocks.TryKeepWritersAway(locks);

    public void Dispose()
    {
        locks.Dispose();
        image.Dispose();
    }

    string? Written() => Sysfs.Text($"/sys/dev/block/{number}/stat")?.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(SectorsWritten);
}
