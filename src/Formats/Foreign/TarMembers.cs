using System.Formats.Tar;
using System.Text;

namespace OvirtSpm.Formats.Foreign;

/// <summary>Lists an untrusted tar archive, in bounded memory.</summary>
public static class TarMembers
{
    private const int BlockBytes = 512, SizeOffset = 124, SizeBytes = 12, TypeOffset = 156, LongestExtensionBytes = 64 << 10;

    /// <param name="archive">A seekable stream, which the members read from.</param>
    /// <exception cref="InvalidDataException">A header is invalid.</exception>
    /// <exception cref="EndOfStreamException">The archive is truncated.</exception>
    /// <exception cref="NotSupportedException">A member is sparse or special.</exception>
    public static IEnumerable<TarEntry> Of(Stream archive)
    {
        using var tar = new TarReader(archive, leaveOpen: true);
        for (var position = archive.Position; Next(tar, archive, position) is { } entry;)
        {
            position = archive.Position;
            yield return entry;
        }
    }

    private static TarEntry? Next(TarReader tar, Stream archive, long position)
    {
        try
        {
            archive.Position = position;
            RefuseLongExtensions(archive);
            archive.Position = position;
            return tar.GetNextEntry();
        }
        catch (Exception invalid) when (invalid is ArgumentException or OverflowException or FormatException or InvalidOperationException)
        {
            throw new InvalidDataException("a tar header is invalid", invalid);
        }
    }

    /// <summary><see cref="TarReader"/> allocates the length that a pax or long-name header states, up to 2 GiB.</summary>
    private static void RefuseLongExtensions(Stream archive)
    {
        var header = new byte[BlockBytes];
        for (var count = 0; count < 3 && archive.ReadAtLeast(header, BlockBytes, throwOnEndOfStream: false) == BlockBytes
            && "xgLK"u8.Contains(header[TypeOffset]); count++)
        {
            var length = Convert.ToInt64(Encoding.ASCII.GetString(header, SizeOffset, SizeBytes).Trim(' ', '\0'), 8);
            archive.Position += length <= LongestExtensionBytes ? (length + BlockBytes - 1) / BlockBytes * BlockBytes
                : throw new InvalidDataException("a tar header is too long");
        }
    }
}
