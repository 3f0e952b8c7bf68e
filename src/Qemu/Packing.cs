namespace OvirtSpm.Qemu;

/// <summary>A compression or archive format, identified by the program that unpacks it.</summary>
sealed record Packing(string Program, string Package)
{
    public const int LongestMark = 10;

    /// <summary>The arguments that make the program unpack stdin to stdout.</summary>
    public string[] Options { get; init; } = ["-dc"];

    /// <summary>Detects the format from its magic number: gzip (RFC 1952), xz, zstd (RFC 8878) or bzip2.</summary>
    /// <returns>Null if the file has none of these formats.</returns>
    public static async Task<Packing?> OfAsync(IImageFile file)
    {
        var mark = new byte[Math.Min(LongestMark, file.SizeBytes)];
        await file.ReadAsync(0, mark);
        return Of(mark);
    }

    public static Packing? Of(ReadOnlySpan<byte> start)
    {
        return start switch
        {
            [0x1F, 0x8B, ..] => new("gzip", "gzip"),
            [0xFD, 0x37, 0x7A, 0x58, 0x5A, 0x00, ..] => new("xz", "xz-utils") { Options = ["-dc", "--threads=0"] },
            [0x42, 0x5A, 0x68, >= 0x31 and <= 0x39, 0x31, 0x41, 0x59, 0x26, 0x53, 0x59, ..] => new("bzip2", "bzip2"),
            // The second pattern is a skippable frame, with which parallel compressors start.
            [0x28, 0xB5, 0x2F, 0xFD, ..] or [>= 0x50 and <= 0x5F, 0x2A, 0x4D, 0x18, ..] =>
                new("zstd", "zstd") { Options = ["-dc", "--long=31"] },
            _ => null,
        };
    }
}
