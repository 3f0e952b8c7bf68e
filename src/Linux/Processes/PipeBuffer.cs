using System.IO.Pipes;

namespace OvirtSpm.Linux.Processes;

/// <summary>The kernel's buffer of a pipe to or from a child process.</summary>
static class PipeBuffer
{
    /// <summary>The largest pipe buffer that Linux allows an unprivileged user by default.</summary>
    public const int LargestBytes = 1 << 20;

    /// <returns>False if the system's limit is lower; the pipe then stays as it is.</returns>
    public static bool TryEnlarge(Stream pipe) => pipe is PipeStream { SafePipeHandle: var handle }
        && Libc.fcntl((int)handle.DangerousGetHandle(), Libc.F_SETPIPE_SZ, LargestBytes) >= LargestBytes;
}
