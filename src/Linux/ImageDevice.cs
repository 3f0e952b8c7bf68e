using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux;

/// <summary>A block device as a disk image: read past the page cache, because another host may have written it since.</summary>
sealed class ImageDevice : IImageFile
{
    /// <summary>In the kernel's counters of a device: sectors written (Documentation/block/stat.rst).</summary>
    const int SectorsWritten = 6;

    readonly VolumeImage image;
    readonly string? number, written;

    /// <summary>The same device, opened once more: QEMU's locks are on a file that is not used for direct I/O.</summary>
    readonly SafeFileHandle locks;

    ImageDevice(VolumeImage image, SafeFileHandle locks, string? number)
    {
        (this.image, this.locks, this.number) = (image, locks, number);
        // What was written to it before may still be in the page cache; written back later it would look like a change.
        _ = Libc.fsync((int)locks.DangerousGetHandle());
        written = Written();
    }

    public long SizeBytes => image.SizeBytes;

    /// <summary>By a program of this host; of another one nothing is known.</summary>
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

    public bool TryKeepWritersAway() => ImageLocks.TryKeepWritersAway(locks);

    public void Dispose()
    {
        locks.Dispose();
        image.Dispose();
    }

    string? Written() => Sysfs.Text($"/sys/dev/block/{number}/stat")?.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(SectorsWritten);
}
