using System.Globalization;
using System.IO.Compression;
using System.IO.Hashing;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Qemu;
using Member = OvirtSpm.Workflows.Imports.ArchiveListing.Member;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Extracts one disk image from a zip or tar archive. The names in the archive are never used as paths.</summary>
/// <param name="wanted">The number or name of a file in the archive; null to find the disk automatically.</param>
sealed partial class DiskArchive(string path, string name, string? wanted, IProgress<double> progress, CancellationToken stop)
{
    const int LongestLinkBytes = 4096, TarMagicOffset = 257, UnixTypeMask = 0xF000, UnixLink = 0xA000;

    static ReadOnlySpan<byte> ZipMagic => [0x50, 0x4b, 3, 4];

    public static async Task<bool> IsArchiveAsync(IImageArea file)
    {
        var start = new byte[512];
        await file.ReadAsync(0, start.AsMemory(0, (int)Math.Min(start.Length, file.SizeBytes)));
        return start.AsSpan().StartsWith(ZipMagic) || start.AsSpan(TarMagicOffset).StartsWith("ustar"u8);
    }

    /// <returns>The disk's name in the archive.</returns>
    public async Task<string> ExtractAsync(string target, long sizeBytes)
    {
        await using var archive = File.OpenRead(path);
        using var disk = new SparseFile(target, name, sizeBytes);
        var start = new byte[ZipMagic.Length];
        await RandomAccess.ReadAsync(archive.SafeFileHandle, start, 0, stop);
        try
        {
            return await (ZipMagic.SequenceEqual(start) ? UnzipAsync(archive, disk) : UntarAsync(archive, disk, $"{target}.list"));
        }
        catch (InvalidDataException failed)
        {
            throw Refusal.Damaged($"{name} cannot be read as a zip archive: {failed.Message.TrimEnd('.')}. Nothing was imported. "
                + "If 'unzip' can extract it, import the extracted file; otherwise it is truncated or damaged.");
        }
    }

    async Task<string> UnzipAsync(Stream archive, SparseFile disk)
    {
        await using var zip = new ZipArchive(archive);
        var chosen = new ArchiveListing(name, wanted).Choose(zip.Entries.Select(MemberOf));
        var entry = zip.Entries.First(one => one.FullName == chosen && !IsLink(one));
        await using var content = !entry.IsEncrypted ? await entry.OpenAsync(stop)
            : throw Refusal.Unsupported($"{name} is encrypted. Extract it with 'unzip', and import the extracted file.");
        var (piece, total, crc) = (new byte[SparseFile.PieceBytes], 0L, new Crc32());
        while (await content.ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false, stop) is > 0 and var count)
        {
            // ZipArchive does not check the CRC-32.
            crc.Append(piece.AsSpan(0, count));
            disk.Append(piece, count);
            progress.Report((double)(total += count) / entry.Length);
        }
        disk.Flush();
        if ((total, crc.GetCurrentHashAsUInt32()) != (entry.Length, entry.Crc32))
        {
            throw new InvalidDataException($"'{entry.FullName}' does not match its CRC");
        }
        return chosen;
    }

    /// <remarks>Uses GNU tar, because cloud images are stored as sparse members, which .NET cannot read.</remarks>
    async Task<string> UntarAsync(Stream archive, SparseFile disk, string listing)
    {
        Task RunAsync(SparseFile output, int pass, params string[] options)
        {
            archive.Position = 0;
            return new Unpacking(archive, name, null, read => progress.Report((pass + (double)read / archive.Length) / 2), stop)
                .WriteAsync(output, new Packing("tar", "tar") { Options = ["--file=-", .. options] });
        }

        using (var list = new SparseFile(listing, name, 0))
        {
            await RunAsync(list, 0, "--list", "--verbose", "--numeric-owner", "--quoting-style=escape");
        }
        var member = new ArchiveListing(name, wanted).Choose(File.ReadLines(listing).Select(Readable).Select(MemberOf).OfType<Member>());
        await RunAsync(disk, 1, "--extract", "--to-stdout", "--no-wildcards", "--no-recursion", "--", member);
        return member;
    }

    static bool IsLink(ZipArchiveEntry entry) => (entry.ExternalAttributes >> 16 & UnixTypeMask) == UnixLink;

    static Member MemberOf(ZipArchiveEntry entry)
    {
        if (!IsLink(entry))
        {
            return new(entry.FullName, entry.Length);
        }
        using var content = entry.Open();
        var target = new byte[LongestLinkBytes];
        var length = content.ReadAtLeast(target, target.Length, throwOnEndOfStream: false);
        return Member.SymbolicLink(entry.FullName, Encoding.UTF8.GetString(target, 0, length));
    }

    /// <summary>tar lists all bytes outside ASCII in octal, and accepts a name in either form.</summary>
    static string Readable(string line) => Escapes().Replace(line, found =>
    {
        var bytes = found.Groups["octal"].Captures.Select(one => Convert.ToByte(one.Value, 8)).ToArray();
        return bytes is not [] && Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : found.Value;
    });

    static Member? MemberOf(string line)
    {
        if (ListedFile().Match(line) is { Success: true, Groups: var file })
        {
            return new(file["name"].Value, long.Parse(file["size"].Value, CultureInfo.InvariantCulture));
        }
        if (ListedLink().Match(line) is not { Success: true, Groups: var link })
        {
            return null;
        }
        var (path, target) = (link["name"].Value, link["target"].Value);
        return line[0] == 'h' ? Member.HardLink(path, target) : Member.SymbolicLink(path, target);
    }

    [GeneratedRegex(@"\\\\|(\\(?<octal>[23][0-7]{2}))+")]
    private static partial Regex Escapes();

    [GeneratedRegex(@"^[-C]\S+ +\S+ +(?<size>\d{1,18}) \S+ \S+ (?<name>.+)$")]
    private static partial Regex ListedFile();

    [GeneratedRegex(@"^[hl]\S+ +\S+ +\d+ \S+ \S+ (?<name>.+?) (link to|->) (?<target>.+)$")]
    private static partial Regex ListedLink();
}
