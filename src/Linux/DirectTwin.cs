using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Linux;

/// <summary>A second descriptor of an open file, for the requests that can bypass the page cache and so need no copy.</summary>
/// <param name="access">The access mode of open(2).</param>
sealed class DirectTwin(SafeFileHandle file, int access) : IDisposable
{
    /// <summary>A copy has one such request in flight. A larger one would delay guests on the same storage.</summary>
    public const int RequestBytes = RequestLimit.BudgetBytes;

    /// <summary>A smaller request is faster through the cache.</summary>
    const int LeastBytes = 1 << 20;

    readonly Lazy<SafeFileHandle?> direct = new(() =>
    {
        var descriptor = Libc.open($"/proc/self/fd/{file.DangerousGetHandle()}", access | Libc.O_DIRECT | Libc.O_CLOEXEC, 0);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    });

    /// <returns>Null if the request is small or misaligned, or the file system has no direct I/O.</returns>
    public SafeFileHandle? For(long offsetBytes, ReadOnlyMemory<byte> buffer)
    {
        var isAligned = MemoryMarshal.TryGetMemoryManager(buffer, out AlignedBuffer? _, out var start, out var length)
            && (offsetBytes | (long)start | (long)length) % AlignedBuffer.Alignment == 0;
        return isAligned && buffer.Length >= LeastBytes ? direct.Value : null;
    }

    public void Dispose()
    {
        if (direct.IsValueCreated)
        {
            direct.Value?.Dispose();
        }
    }
}
