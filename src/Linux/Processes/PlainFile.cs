using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux.Processes;

/// <summary>Opens a file in a directory that others can write, such as a backup share. It must be a regular file.</summary>
/// <remarks>
/// Root would follow a link to any file of the host, and wait forever on a FIFO. The type is checked on the open handle. Reading follows a
/// <see cref="TrustedLink"/>, and locking follows none.
/// </remarks>
static unsafe class PlainFile
{
    const int O_CREAT = 0x40, O_NOCTTY = 0x100, O_NONBLOCK = 0x800, ELOOP = 40, LOCK_EX = 2, LOCK_NB = 4, OwnersOnly = 0b110_000_000;

    /// <exception cref="Refusal">The path is another user's link, or a special file.</exception>
    /// <exception cref="IOException">The file does not exist or cannot be opened.</exception>
    public static FileStream OpenRead(string path) => new(OpenToRead(path), FileAccess.Read);

    /// <inheritdoc cref="OpenRead"/>
    public static IImageFile OpenImage(string path) => new ImageFile(path, OpenToRead(path));

    /// <summary>Creates a file in a folder that is not a link either, and takes the same lock as <see cref="FileShare.None"/>.</summary>
    /// <returns>Null if another process holds the lock.</returns>
    public static IDisposable? TryLock(string folder, string name)
    {
        using var parent = OpenAny(Libc.AT_FDCWD, folder, folder, Libc.O_RDONLY);
        var file = Open((int)parent.DangerousGetHandle(), name, Path.Combine(folder, name), Libc.O_RDWR | O_CREAT);
        // Like .NET, go on without the lock on a file system that has none.
        if (Libc.flock((int)file.DangerousGetHandle(), LOCK_EX | LOCK_NB) != 0 && Marshal.GetLastPInvokeError() == Errno.EAGAIN)
        {
            file.Dispose();
            return null;
        }
        return new HeldLock(file);
    }

    /// <summary>Unlike <see cref="Path.Exists"/>, this does not take an I/O error for a missing file.</summary>
    /// <exception cref="IOException">The path cannot be examined, as during the outage of a share.</exception>
    public static bool Exists(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return true;
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException or PathTooLongException
            or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }

    /// <exception cref="Refusal">The path is a link.</exception>
    public static void RefuseLink(string path)
    {
        if (new FileInfo(path).LinkTarget is not null)
        {
            throw IsLink(path);
        }
    }

    static SafeFileHandle OpenToRead(string path) => Open(Libc.AT_FDCWD, TrustedLink.Follow(path), path, Libc.O_RDONLY);

    static SafeFileHandle Open(int directory, string name, string path, int flags)
    {
        var handle = OpenAny(directory, name, path, flags);
        FileStatus status;
        var hasFailed = Libc.statx((int)handle.DangerousGetHandle(), "", Libc.AT_EMPTY_PATH, Libc.STATX_TYPE, &status) != 0;
        if (hasFailed || (status.Mode & Libc.S_IFMT) != Libc.S_IFREG)
        {
            var failure = hasFailed ? ImageFile.FailureOf(path, Marshal.GetLastPInvokeError()) : IsSpecial(path);
            handle.Dispose();
            throw failure;
        }
        return handle;
    }

    static SafeFileHandle OpenAny(int directory, string name, string path, int flags)
    {
        FileStatus status;
        // Merely opening a device can start it, as it does a watchdog.
        if (Libc.statx(directory, name, Libc.AT_SYMLINK_NOFOLLOW, Libc.STATX_TYPE, &status) == 0
            && (status.Mode & Libc.S_IFMT) is not (Libc.S_IFREG or Libc.S_IFDIR))
        {
            RefuseLink(path);
            throw IsSpecial(path);
        }
        var descriptor = Libc.openat(directory, name, flags | Libc.O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | Libc.O_CLOEXEC, OwnersOnly);
        if (descriptor >= 0)
        {
            return new SafeFileHandle(descriptor, ownsHandle: true);
        }
        var errno = Marshal.GetLastPInvokeError();
        throw errno == ELOOP ? IsLink(path) : ImageFile.FailureOf(path, errno);
    }

    static Refusal IsLink(string path) => Refusal.Damaged($"{path} is a symbolic link, which is not followed. Remove or replace it.");

    static Refusal IsSpecial(string path) => Refusal.Damaged($"{path} is not a regular file. Remove or replace it.");

    /// <summary>Closing the file is not enough: a child that another thread is starting shares the lock until it calls exec.</summary>
    sealed class HeldLock(SafeFileHandle file) : IDisposable
    {
        const int LOCK_UN = 8;

        public void Dispose()
        {
            if (!file.IsClosed)
            {
                _ = Libc.flock((int)file.DangerousGetHandle(), LOCK_UN);
                file.Dispose();
            }
        }
    }
}
