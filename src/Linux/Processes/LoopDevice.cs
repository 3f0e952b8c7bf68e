using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>A file as a block device, for tools that take nothing else.</summary>
/// <remarks>
/// A temporary device uses autoclear: the kernel detaches it on its last close, so a crash leaves none behind. A persistent one has no
/// autoclear, and keeps the locks of its backing file description. Source: linux/loop.h.
/// <code>
/// struct loop_config (304 bytes): 0 u32 backing file   4 u32 block size   8 struct loop_info64   240 u64[8] reserved
/// struct loop_info64 (232 bytes): 52 u32 flags (1 read-only, 4 autoclear, 16 direct I/O)   56 char[64] file name
/// </code>
/// </remarks>
sealed class LoopDevice : IDisposable
{
    const int ConfigBytes = 304, BlockSizeAt = 4, FlagsAt = 8 + 52, NameAt = 8 + 56, NameBytes = 63;
    const uint ReadOnly = 1, AutoClear = 4, DirectIo = 16;

    readonly SafeFileHandle held;

    LoopDevice(string path, SafeFileHandle held) => (Path, this.held) = (path, held);

    public string Path { get; }

    /// <exception cref="UnauthorizedAccessException">This user or container is not allowed to create loop devices.</exception>
    /// <exception cref="IOException">The device could not be attached for another reason.</exception>
    public static LoopDevice Attach(string file, int sectorSize, bool writable = false)
    {
        using var backing = Open(file, writable);
        return Attach(backing, file, sectorSize, writable, writable ? AutoClear : ReadOnly | AutoClear);
    }

    /// <summary>Attaches a loop device that outlives this process, until <see cref="Detach"/> is called.</summary>
    /// <returns>The device's path.</returns>
    public static string AttachPersistent(SafeFileHandle backing, string file, int sectorSize)
    {
        using var attached = Attach(backing, file, sectorSize, writable: true, DirectIo);
        return attached.Path;
    }

    /// <summary>Returns the loop devices backed by a file, given by its absolute path.</summary>
    public static IReadOnlyList<string> Of(string file) => !Directory.Exists("/sys/block") ? [] :
    [
        .. Directory.EnumerateDirectories("/sys/block", "loop*").Where(device => TryRead(System.IO.Path.Combine(device, "loop/backing_file")) == file)
            .Select(device => "/dev/" + System.IO.Path.GetFileName(device)),
    ];

    /// <summary>Detaches the device immediately, or on its last close if it is in use.</summary>
    public static void Detach(string path)
    {
        using var device = Open(path);
        if (Native.ioctl(device, Native.LOOP_CLR_FD, 0) != 0)
        {
            throw Failure($"{path} is not detached", Marshal.GetLastPInvokeError());
        }
    }

    static string? TryRead(string path)
    {
        try
        {
            return File.ReadAllText(path).TrimEnd('\n');
        }
        catch (IOException)
        {
            return null;
        }
    }

    static LoopDevice Attach(SafeFileHandle backing, string file, int sectorSize, bool writable, uint flags)
    {
        using var control = Open("/dev/loop-control");
        for (var attempt = 0; ; attempt++)
        {
            var number = Native.ioctl(control, Native.LOOP_CTL_GET_FREE, 0);
            if (number < 0)
            {
                throw Failure("no free loop device", Marshal.GetLastPInvokeError());
            }
            var path = $"/dev/loop{number}";
            var device = Open(path, writable);
            if (Configure(device, backing, file, sectorSize, flags) is var error && error == 0)
            {
                return new(path, device);
            }
            device.Dispose();
            // EBUSY: another process took the free device first.
            if (error != Native.EBUSY || attempt >= 20)
            {
                throw Failure($"{path} cannot be attached to {file}", error);
            }
        }
    }

    public void Dispose() => held.Dispose();

    static unsafe int Configure(SafeFileHandle device, SafeFileHandle backing, string file, int sectorSize, uint flags)
    {
        Span<byte> config = stackalloc byte[ConfigBytes];
        config.Clear();
        BinaryPrimitives.WriteInt32LittleEndian(config, (int)backing.DangerousGetHandle());
        BinaryPrimitives.WriteInt32LittleEndian(config[BlockSizeAt..], sectorSize);
        BinaryPrimitives.WriteUInt32LittleEndian(config[FlagsAt..], flags);
        var name = Encoding.UTF8.GetBytes(file);
        name.AsSpan(0, Math.Min(name.Length, NameBytes)).CopyTo(config[NameAt..]);
        fixed (byte* bytes = config)
        {
            return Native.ioctl(device, Native.LOOP_CONFIGURE, bytes) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
    }

    static SafeFileHandle Open(string path, bool writable = false)
    {
        try
        {
            return File.OpenHandle(path, FileMode.Open, writable ? FileAccess.ReadWrite : FileAccess.Read, FileShare.ReadWrite);
        }
        catch (FileNotFoundException) when (path.StartsWith("/dev/", StringComparison.Ordinal))
        {
            // A container without loop devices; treat that as a lack of permission.
            throw new UnauthorizedAccessException($"{path} does not exist");
        }
    }

    static Exception Failure(string what, int error)
    {
        var message = $"{what}: {Marshal.GetPInvokeErrorMessage(error)}";
        return error is Native.EPERM or Native.EACCES ? new UnauthorizedAccessException(message) : new IOException(message);
    }
}
