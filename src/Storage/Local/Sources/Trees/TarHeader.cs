using System.Formats.Tar;
using System.Text;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>One header block of an archive, read as GNU tar reads it.</summary>
/// <remarks>
/// Source: POSIX, pax, "ustar Interchange Format"; GNU tar's manual for numbers in base 256.
/// <code>
/// 0 name[100]   124 size[12]   148 checksum[8]   156 type   157 link[100]   257 magic[6]   345 prefix[155]
/// </code>
/// </remarks>
sealed class TarHeader(byte[] block)
{
    public const int Bytes = 512;
    const int SizeAt = 124, SizeBytes = 12, SumAt = 148, SumBytes = 8;

    public byte[] Block => block;

    public bool IsEnd => !block.AsSpan().ContainsAnyExcept((byte)0);

    public bool HasValidChecksum => Octal(block.AsSpan(SumAt, SumBytes)) == Sum(block);

    public TarEntryType Type => (TarEntryType)block[156];

    /// <summary>The entry's path. Only a POSIX header has a path prefix; a GNU header stores timestamps in that field.</summary>
    public string Name => block.AsSpan(257).StartsWith("ustar\0"u8) && block[345] != 0
        ? $"{Text(block.AsSpan(345, 155))}/{Text(block.AsSpan(0, 100))}"
        : Text(block.AsSpan(0, 100));

    public string Link => Text(block.AsSpan(157, 100));

    /// <exception cref="InvalidDataException">The size is not a valid number.</exception>
    public long Size => block.AsSpan(SizeAt, SizeBytes) is [0x80, 0, 0, 0, < 0x40, ..] binary
        ? System.Buffers.Binary.BinaryPrimitives.ReadInt64BigEndian(binary[4..])
        : Octal(block.AsSpan(SizeAt, SizeBytes)) ?? throw new InvalidDataException("the size in a header is not a number");

    public static long Padded(long size) => (size + Bytes - 1) / Bytes * Bytes;

    /// <summary>Decodes a field up to its first NUL.</summary>
    public static string Text(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes.IndexOf((byte)0) is >= 0 and var end ? bytes[..end] : bytes);

    public TarHeader WithSize(int size)
    {
        var next = block.ToArray();
        Encoding.ASCII.GetBytes(Convert.ToString(size, 8).PadLeft(SizeBytes - 1, '0') + '\0', next.AsSpan(SizeAt));
        Encoding.ASCII.GetBytes(Convert.ToString(Sum(next), 8).PadLeft(SumBytes - 1, '0') + '\0', next.AsSpan(SumAt));
        return new TarHeader(next);
    }

    /// <summary>Computes the header checksum, counting the checksum field as spaces.</summary>
    static int Sum(byte[] header)
    {
        var sum = SumBytes * ' ';
        for (var at = 0; at < Bytes; at++)
        {
            sum += at is >= SumAt and < SumAt + SumBytes ? 0 : header[at];
        }
        return sum;
    }

    static long? Octal(ReadOnlySpan<byte> field)
    {
        var digits = field.TrimStart((byte)' ').TrimEnd(" \0"u8);
        return digits.ContainsAnyExceptInRange((byte)'0', (byte)'7') ? null
            : digits.IsEmpty ? 0 : Convert.ToInt64(Encoding.ASCII.GetString(digits), 8);
    }
}
