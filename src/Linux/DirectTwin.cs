using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux.Rings;
using OvirtSpm.VolumeOps.Copies;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux;

/// <summary>A second descriptor of an open file, for the requests that can bypass the page cache and so need no copy.</summary>
/// <param name="access">The access mode of open(2).</param>
sealed class DirectTwin(SafeFileHandle file, int access) : IDisposable
{
    /// <summary>The most that a copy has in flight. More would delay guests on the same storage.</summary>
    public const int RequestBytes = RequestLimit.BudgetBytes;

    /// <summary>On its own, a smaller request is faster through the cache.</summary>
    const int LeastBytes = 1 << 20;

    readonly Lazy<SafeFileHandle?> direct = new(() =>
    {
        var descriptor = Libc.open($"/proc/self/fd/{file.DangerousGetHandle()}", access | Libc.O_DIRECT | Libc.O_CLOEXEC, 0);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    });

    /// <returns>Null if the request is small or misaligned, or the file system has no direct I/O.</returns>
    public SafeFileHandle? For(long offsetBytes, ReadOnlyMemory<byte> buffer) =>
        buffer.Length >= LeastBytes && IsAligned(offsetBytes, buffer) ? direct.Value : null;

    /// <summary>Reads or writes the small data runs of a piece side by side, as the access mode says.</summary>
    /// <remarks>Through the cache, they would be copied, and reading ahead would also fill the holes between them with zeros.</remarks>
    /// <returns>The data runs that are left to the caller. That includes the failed ones, so that the caller's call reports why.</returns>
    public IEnumerable<PiecePart> TransferSmallParts(DiskPiece piece)
    {
        var parts = piece.DataParts().ToLookup(part => part.Bytes.Length < LeastBytes && IsAligned(part.Run.Start, part.Bytes));
        List<PiecePart> small = [.. parts[true]];
        var writes = access != Libc.O_RDONLY;
        // A file that was just unpacked is in the cache, and direct reads would first have to write it to the storage.
        if (small.Count < 2 || (!writes && PageCache.Holds(file, small[^1].Run.Start)) || direct.Value is not { } handle)
        {
            return piece.DataParts();
        }
        return [.. RingBatch.Run(handle, writes, small), .. parts[false]];
    }

    public void Dispose()
    {
        if (direct.IsValueCreated)
        {
            direct.Value?.Dispose();
        }
    }

    static bool IsAligned(long offsetBytes, ReadOnlyMemory<byte> buffer) =>
        MemoryMarshal.TryGetMemoryManager(buffer, out AlignedBuffer? _, out var start, out var length)
        && (offsetBytes | (long)start | (long)length) % AlignedBuffer.Alignment == 0;
}
