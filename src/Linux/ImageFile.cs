using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux;

/// <summary>A regular file as a disk image. Its size need not be a multiple of the sector size.</summary>
public sealed class ImageFile : IImageFile
{
    readonly SafeFileHandle handle;
    readonly DirectTwin direct;
    readonly string path;
    readonly DateTime written;

    internal ImageFile(string path, SafeFileHandle handle)
    {
        (this.path, this.handle, SizeBytes, written) = (path, handle, RandomAccess.GetLength(handle), File.GetLastWriteTimeUtc(handle));
        direct = new DirectTwin(handle, Libc.O_RDONLY);
    }

    public long SizeBytes { get; }

    /// <exception cref="Refusal">The path is neither a regular file nor a usable block device.</exception>
    /// <exception cref="IOException">The file does not exist or cannot be opened.</exception>
    public static IImageFile Open(string path)
    {
        try
        {
            // Check the file type first: opening a FIFO would hang.
            if (!DeviceOpening.IsBlockDevice(path))
            {
                return new ImageFile(path, OpenUnlocked(path));
            }
            return ImageDevice.Open(path);
        }
        catch (DeviceRefusedException refused)
        {
            throw new Refusal(RefusalCode.Conflict, refused.Message);
        }
    }

    /// <summary>Opens a file for reading without the flock that .NET takes: on NFS that locks every byte, as a writer does.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    internal static SafeFileHandle OpenUnlocked(string path)
    {
        if (Libc.open(path, Libc.O_RDONLY | Libc.O_CLOEXEC, 0) is >= 0 and var descriptor)
        {
            return new SafeFileHandle(descriptor, ownsHandle: true);
        }
        throw FailureOf(path, Marshal.GetLastPInvokeError());
    }

    internal static Exception FailureOf(string path, int errno)
    {
        var why = $"{path} cannot be opened: {Errno.Text(errno)}.";
        return errno switch
        {
            Errno.ENOENT => new FileNotFoundException($"Could not find file '{path}'.", path),
            Errno.EACCES => new UnauthorizedAccessException(why),
            _ => new IOException(why, errno),
        };
    }

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        for (var done = 0; done < buffer.Length;)
        {
            var part = buffer.Slice(done, Math.Min(DirectTwin.RequestBytes, buffer.Length - done));
            var count = RandomAccess.Read(direct.For(offsetBytes + done, part) ?? handle, part.Span, offsetBytes + done);
            done += count > 0 ? count : throw new IOException(
                $"{path} was truncated while being read: {buffer.Length - done} bytes at {offsetBytes + done} are missing.");
        }
        return ValueTask.CompletedTask;
    }

    async Task IImageFile.ReadAsync(DiskPiece piece)
    {
        foreach (var (run, into) in direct.TransferSmallParts(piece))
        {
            await ReadAsync(run.Start, into);
        }
    }

    /// <summary>Finds the data or hole at an offset. A file system without hole support reports everything as data.</summary>
    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var descriptor = (int)handle.DangerousGetHandle();
        var data = Libc.lseek(descriptor, offsetBytes, Libc.SEEK_DATA);
        if (data > offsetBytes)
        {
            return (false, Math.Min(data, SizeBytes));
        }
        if (data < 0)
        {
            // ENXIO means a hole up to the end of the file. After any other error, assume data.
            var hole = Marshal.GetLastPInvokeError() == Errno.ENXIO;
            return (!hole, SizeBytes);
        }
        var end = Libc.lseek(descriptor, offsetBytes, Libc.SEEK_HOLE);
        return (true, end > offsetBytes ? Math.Min(end, SizeBytes) : SizeBytes);
    }

    public bool TryLockOutWriters() => ImageLocks.TryKeepWritersAway(handle);

    public bool HasChanged => RandomAccess.GetLength(handle) != SizeBytes || File.GetLastWriteTimeUtc(handle) != written;

    public string Edition => $"{SizeBytes} bytes of {written:O}";

    public void Dispose()
    {
        direct.Dispose();
        handle.Dispose();
    }
}
