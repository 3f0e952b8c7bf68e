using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux;

/// <summary>The byte-range locks with which QEMU and its tools prevent conflicting access to an image.</summary>
/// <remarks>
/// <code>
/// byte 100 + n   locked by each program that uses permission n          n = 1: write
/// byte 200 + n   locked by each program that denies n to all others     n = 3: resize
/// </code>
/// All are shared OFD locks. Source: QEMU 7.2, block/file-posix.c and include/block/block-common.h.
/// </remarks>
static class ImageLocks
{
    /// <summary>The whole range that QEMU uses for locks.</summary>
    public const int First = 100, Length = 200;

    const int Uses = First, Refuses = 200;
    static readonly int[] changes = [1, 3];

    /// <summary>Prevents QEMU and its tools from writing to or resizing the image until the file is closed.</summary>
    /// <returns>False if QEMU or one of its tools already has the image open for writing or resizing.</returns>
    public static bool TryKeepWritersAway(SafeFileHandle file)
    {
        // Lock first, then check, as QEMU does, so that at least one of two racing programs sees the other.
        foreach (var change in changes)
        {
            // Errors are ignored: on a file system without locks, QEMU holds none either.
            _ = LockCall(file, Libc.F_OFD_SETLK, Libc.F_RDLCK, Refuses + change);
        }
        return changes.All(change => LockCall(file, Libc.F_OFD_GETLK, Libc.F_WRLCK, Uses + change) == Libc.F_UNLCK);
    }

    /// <summary>
    /// F2: takes an exclusive lock on the whole range, for example for a loop device, which does not take QEMU's locks itself.
    /// </summary>
    /// <returns>False if a program on any host holds one of the locks, or locking failed.</returns>
    public static unsafe bool TryTakeAll(SafeFileHandle file)
    {
        var wanted = new FileLock { Type = Libc.F_WRLCK, Whence = Libc.SEEK_SET, Start = First, Length = Length };
        return Libc.fcntl((int)file.DangerousGetHandle(), Libc.F_OFD_SETLK, &wanted) == 0;
    }

    /// <returns>True if a program holds one of the locks, or if that cannot be determined.</returns>
    public static unsafe bool IsAnyTaken(DeviceHandle file)
    {
        var wanted = new FileLock { Type = Libc.F_WRLCK, Whence = Libc.SEEK_SET, Start = First, Length = Length };
        return Libc.fcntl(file.Descriptor, Libc.F_OFD_GETLK, &wanted) != 0 || wanted.Type != Libc.F_UNLCK;
    }

    /// <returns>For F_OFD_GETLK, the type of the conflicting lock. F_UNLCK if there is none or the call failed.</returns>
    static unsafe short LockCall(SafeFileHandle file, int command, short type, long at)
    {
        var wanted = new FileLock { Type = type, Whence = Libc.SEEK_SET, Start = at, Length = 1 };
        return Libc.fcntl((int)file.DangerousGetHandle(), command, &wanted) == 0 ? wanted.Type : Libc.F_UNLCK;
    }
}
