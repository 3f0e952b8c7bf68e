using System.Runtime.InteropServices;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Compresses qcow2 clusters with libzstd, which QEMU's tools depend on too.</summary>
static partial class Zstd
{
    const string Library = "libzstd.so.1";
    const int Level = 3;

    /// <exception cref="Refusal">The library is not installed.</exception>
    public static void Require()
    {
        if (!NativeLibrary.TryLoad(Library, out _))
        {
            throw Refusal.Unavailable($"{Library} is not installed; it is needed for compressed backups. Install libzstd1.");
        }
    }

    /// <returns>The length of the frame; a negative number if it does not fit.</returns>
    public static int Compress(ReadOnlySpan<byte> data, Span<byte> frame) =>
        (int)ZSTD_compress(frame, frame.Length, data, data.Length, Level);

    /// <param name="stored">A frame, followed by unrelated bytes up to the end of its last sector.</param>
    /// <returns>False unless the frame fills the cluster exactly.</returns>
    public static bool TryDecompress(ReadOnlySpan<byte> stored, Span<byte> cluster) =>
        ZSTD_findFrameCompressedSize(stored, stored.Length) is > 0 and var length
        && ZSTD_decompress(cluster, cluster.Length, stored, length) == cluster.Length;

    [LibraryImport(Library)]
    private static partial nint ZSTD_compress(Span<byte> target, nint capacity, ReadOnlySpan<byte> source, nint length, int level);

    [LibraryImport(Library)]
    private static partial nint ZSTD_decompress(Span<byte> target, nint capacity, ReadOnlySpan<byte> source, nint length);

    [LibraryImport(Library)]
    private static partial nint ZSTD_findFrameCompressedSize(ReadOnlySpan<byte> source, nint length);
}
