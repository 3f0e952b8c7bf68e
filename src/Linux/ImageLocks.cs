using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux;

/// <summary>The locks by which QEMU's programs keep each other from an image that one of them writes.</summary>
/// <remarks><code>
/// byte 100 + n   locked by each program that does n with the image     n = 1: writes it
/// byte 200 + n   locked by each program that lets no other do n        n = 3: changes its size
/// </code>All are read locks of open file descriptions. Source: QEMU 7.2, block/file-posix.c and include/block/block-common.h.</remarks>
static class ImageLocks
{
    /// <summary>All that they lock.</summary>
    public const int First = 100, Length = 200;

    const int Uses = First, Refuses = 200;
    static readonly int[] changes = [1, 3];

    /// <summary>Until the file is closed no program of QEMU begins to write it.</summary>
    /// <returns>False: one has it open for writing.</returns>
    public static bool TryKeepWritersAway(SafeFileHandle file)
    {
        // First ours, then theirs, as they do it: of two that begin at once at least one sees the other.
        foreach (var change in changes)
        {
            // A file system without locks has none of QEMU's, either.
            _ = Ask(file, Libc.F_OFD_SETLK, Libc.F_RDLCK, Refuses + change);
        }
        return changes.All(change => Ask(file, Libc.F_OFD_GETLK, Libc.F_WRLCK, Uses + change) == Libc.F_UNLCK);
    }

    /// <summary>F2: for a program that knows nothing of these locks and gets the file.</summary>
    /// <returns>False: a program has it open, on whatever host.</returns>
    public static unsafe bool TryTakeAll(SafeFileHandle file)
    {
        var wanted = new FileLock { Type = Libc.F_WRLCK, Whence = Libc.SEEK_SET, Start = First, Length = Length };
        return Libc.fcntl((int)file.DangerousGetHandle(), Libc.F_OFD_SETLK, &wanted) == 0;
    }

    /// <returns>True: a program has it open, or that cannot be found out.</returns>
    public static unsafe bool IsAnyTaken(DeviceHandle file)
    {
        var wanted = new FileLock { Type = Libc.F_WRLCK, Whence = Libc.SEEK_SET, Start = First, Length = Length };
        return Libc.fcntl(file.Descriptor, Libc.F_OFD_GETLK, &wanted) != 0 || wanted.Type != Libc.F_UNLCK;
    }

    /// <returns>The kind of lock that is in the way.</returns>
    static unsafe short Ask(SafeFileHandle file, int command, short type, long at)
    {
        var wanted = new FileLock { Type = type, Whence = Libc.SEEK_SET, Start = at, Length = 1 };
        return Libc.fcntl((int)file.DangerousGetHandle(), command, &wanted) == 0 ? wanted.Type : Libc.F_UNLCK;
    }
}
