using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>A shared byte-range lock that is inherited by every process started while it is held, and by their descendants.</summary>
/// <remarks>
/// The kernel releases the lock when the last of them exits, so trying an exclusive lock shows whether any remain. It uses a separate
/// read-only file description, through which the children cannot write to the LUN.
/// </remarks>
public sealed unsafe class InheritedLock : IDisposable
{
    int descriptor;

    /// <exception cref="IOException">The file cannot be opened or locked.</exception>
    public InheritedLock(string path, long offsetBytes, long lengthBytes)
    {
        // No O_CLOEXEC, so that child processes inherit the descriptor.
        descriptor = Libc.open(path, Libc.O_RDONLY, 0);
        if (descriptor < 0)
        {
            throw new IOException($"{path} cannot be opened for reading: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
        var wanted = new FileLock { Type = Libc.F_RDLCK, Whence = Libc.SEEK_SET, Start = offsetBytes, Length = lengthBytes };
        while (Libc.fcntl(descriptor, Libc.F_OFD_SETLK, &wanted) != 0)
        {
            var errno = Marshal.GetLastPInvokeError();
            if (errno != Errno.EINTR)
            {
                Dispose();
                throw new IOException($"Bytes {offsetBytes} to {offsetBytes + lengthBytes - 1} of {path} cannot be locked: {Errno.Text(errno)}.");
            }
        }
    }

    /// <summary>Closes our descriptor. The lock remains while any child has its copy open.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref descriptor, -1) is >= 0 and var open)
        {
            _ = Libc.close(open);
        }
    }
}
