using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>The immutable attribute of a directory, as <c>chattr</c> sets it: not even root can create or remove entries.</summary>
/// <remarks>The files in it stay writable. Source: ioctl_iflags(2).</remarks>
static class FolderSeal
{
    const nuint GetFlags = 0x80086601, SetFlags = 0x40086602;
    const int Immutable = 0x10;

    /// <returns>False without CAP_LINUX_IMMUTABLE, or on a file system that lacks the attribute.</returns>
    public static unsafe bool TrySet(string folder, bool isSealed)
    {
        using var handle = new SafeFileHandle(Native.open(folder, Native.O_CLOEXEC, 0), ownsHandle: true);
        var flags = 0L;
        if (handle.IsInvalid || Native.ioctl(handle, GetFlags, (byte*)&flags) != 0)
        {
            return false;
        }
        var wanted = isSealed ? flags | Immutable : flags & ~Immutable;
        return wanted == flags || Native.ioctl(handle, SetFlags, (byte*)&wanted) == 0;
    }
}
