using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>Declarations of libc calls for processes, files and loop devices. The constants are the same on x86-64 and arm64.</summary>
static partial class Native
{
    public const long PidfdSendSignal = 424, PidfdOpen = 434;
    public const int SIGKILL = 9, SIGTERM = 15, SIGSTOP = 19;
    public const nuint LOOP_CONFIGURE = 0x4C0A, LOOP_CLR_FD = 0x4C01, LOOP_CTL_GET_FREE = 0x4C82;
    public const int EPERM = 1, EACCES = 13, EBUSY = 16;
    public const int AT_FDCWD = -100, AT_SYMLINK_NOFOLLOW = 0x100;
    public const int O_CLOEXEC = 0x80000;
    public const uint STATX_MODE = 3, STATX_UID = 8;

    [LibraryImport("libc", SetLastError = true)]
    public static partial long syscall(long number, long first, long second, long third, long fourth);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int open(string path, int flags, uint mode);

    [LibraryImport("libc")]
    public static partial int close(int descriptor);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int rename(string from, string to);

    [LibraryImport("libc")]
    public static partial uint geteuid();

    /// <param name="process">A negative value selects a process group.</param>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int kill(int process, int signal);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int chown(string path, uint user, uint group);

    /// <remarks>The result is valid only until the next call.</remarks>
    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint getgrnam(string name);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int ioctl(SafeFileHandle file, nuint request, nint argument);

    [LibraryImport("libc", SetLastError = true)]
    public static unsafe partial int ioctl(SafeFileHandle file, nuint request, byte* argument);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static unsafe partial int statx(int directory, string path, int flags, uint mask, byte* result);
}
