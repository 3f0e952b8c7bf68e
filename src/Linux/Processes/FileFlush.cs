using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>Writes a file's cached data to its storage, and reports whether that has failed.</summary>
/// <remarks>
/// .NET 10 discards the errors of fsync and close. On NFS, these calls are often the only ones that report a full or lost server.
/// Use the descriptor that wrote the data, because the kernel can forget an error once the file is closed.
/// </remarks>
static class FileFlush
{
    /// <inheritdoc cref="ToStorage(SafeFileHandle, string)"/>
    public static void ToStorage(FileStream file)
    {
        file.Flush();
        ToStorage(file.SafeFileHandle, file.Name);
    }

    /// <exception cref="IOException">The data may be lost. As in .NET's own exceptions, HResult is the errno.</exception>
    public static void ToStorage(SafeFileHandle file, string name)
    {
        int errno;
        do
        {
            errno = Libc.fsync(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (errno == Errno.EINTR);

        // Some file systems have no such operation.
        if (errno is not (0 or Errno.EINVAL or Errno.EOPNOTSUPP))
        {
            throw new IOException($"{name} cannot be synced to disk: {Errno.Text(errno)}.", errno);
        }
    }
}
