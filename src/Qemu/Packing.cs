namespace OvirtSpm.Qemu;

/// <summary>How an archive is packed, and what unpacks it.</summary>
sealed record Packing(string Program, string Package)
{
    public const int LongestMark = 10;

    /// <summary>Make the program read its standard input and write the content to its standard output.</summary>
    public string[] Options { get; init; } = ["-dc"];

    /// <summary>By its first bytes: gzip (RFC 1952), xz (its file format), zstd (RFC 8878), bzip2.</summary>
    /// <returns>Null when it is not.</returns>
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
            // The second one is skipped; tools that pack in parallel begin with it.
            [0x28, 0xB5, 0x2F, 0xFD, ..] or [>= 0x50 and <= 0x5F, 0x2A, 0x4D, 0x18, ..] => new("zstd", "zstd"),
            _ => null,
        };
    }
}
