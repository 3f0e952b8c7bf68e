using System.Globalization;
using System.IO.Compression;
using System.Text.RegularExpressions;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Extracts one disk image from a zip or tar archive. The names in the archive are never used as paths.</summary>
/// <param name="wanted">The number or name of a file in the archive; null to find the disk automatically.</param>
sealed partial class DiskArchive(string path, string name, string? wanted, IProgress<double> progress, CancellationToken stop)
{
    const int MaxEntries = 10_000, MaxShown = 20, TarMagicOffset = 257, UnixTypeMask = 0xF000, UnixLink = 0xA000;

    static ReadOnlySpan<byte> ZipMagic => [0x50, 0x4b, 3, 4];

    public static async Task<bool> IsArchiveAsync(IImageArea file)
    {
        var start = new byte[512];
        await file.ReadAsync(0, start.AsMemory(0, (int)Math.Min(start.Length, file.SizeBytes)));
        return start.AsSpan().StartsWith(ZipMagic) || start.AsSpan(TarMagicOffset).StartsWith("ustar"u8);
    }

    public async Task ExtractAsync(string target, long sizeBytes)
    {
        await using var archive = File.OpenRead(path);
        using var disk = new SparseFile(target, name, sizeBytes);
        var start = new byte[ZipMagic.Length];
        await RandomAccess.ReadAsync(archive.SafeFileHandle, start, 0, stop);
        try
        {
            await (ZipMagic.SequenceEqual(start) ? UnzipAsync(archive, disk) : UntarAsync(archive, disk, $"{target}.list"));
        }
        catch (InvalidDataException failed)
        {
            throw Refusal.Damaged($"{name} cannot be read as a zip archive: {failed.Message.TrimEnd('.')}. Nothing was imported. "
                + "If 'unzip' can extract it, import the extracted file; otherwise it is truncated or damaged.");
        }
    }

    async Task UnzipAsync(Stream archive, SparseFile disk)
    {
        await using var zip = new ZipArchive(archive);
        var files = zip.Entries.Where(one => (one.ExternalAttributes >> 16 & UnixTypeMask) != UnixLink);
        var chosen = Choose(files.Select(one => (one.FullName, one.Length)));
        var entry = files.First(one => one.FullName == chosen);
        await using var content = !entry.IsEncrypted ? await entry.OpenAsync(stop)
            : throw Refusal.Unsupported($"{name} is encrypted. Extract it with 'unzip', and import the extracted file.");
        var (piece, total, crc) = (new byte[SparseFile.PieceBytes], 0L, uint.MaxValue);
        while (await content.ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false, stop) is > 0 and var count)
        {
            // ZipArchive does not check the CRC-32. LVM uses the same polynomial.
            crc = LvmCrc.Compute(piece.AsSpan(0, count), crc);
            disk.Append(piece, count);
            progress.Report((double)(total += count) / entry.Length);
        }
        if ((total, ~crc) != (entry.Length, entry.Crc32))
        {
            throw new InvalidDataException($"'{entry.FullName}' does not match its CRC");
        }
    }

    /// <remarks>Uses GNU tar, because cloud images are stored as sparse members, which .NET cannot read.</remarks>
    async Task UntarAsync(Stream archive, SparseFile disk, string listing)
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
        var files = File.ReadLines(listing).Select(line => ListedFile().Match(line)).Where(line => line.Success)
            .Select(line => (line.Groups["name"].Value, long.Parse(line.Groups["size"].Value, CultureInfo.InvariantCulture)));
        var member = Choose(files);
        bool IsMember(Group path) => OvaArchive.KeyOf(path.Value) == OvaArchive.KeyOf(member);

        // tar stores a file that is named twice as a link to itself.
        var links = File.ReadLines(listing).Select(line => ListedLink().Match(line).Groups);
        if (links.Any(link => IsMember(link["name"]) && !IsMember(link["target"])))
        {
            throw SeveralVersions(member);
        }
        await RunAsync(disk, 1, "--extract", "--to-stdout", "--no-wildcards", "--no-recursion", "--", member);
    }

    string Choose(IEnumerable<(string Name, long Bytes)> entries)
    {
        var files = entries.Where(file => Path.GetFileName(file.Name) is not ("" or ['.', '_', ..])).Take(MaxEntries).ToList();
        if (wanted is null && files.Exists(file => file.Name.EndsWith(".ovf", StringComparison.OrdinalIgnoreCase)))
        {
            throw Refusal.Invalid($"{name} contains an OVF descriptor. Import an OVA, or the extracted .ovf file, with --format ova.");
        }
        var matching = files.Where((file, at) => wanted is null ? !Companion().IsMatch(file.Name)
            : wanted == file.Name || wanted == Path.GetFileName(file.Name) || wanted == $"{at + 1}").ToList();
        if (matching is not [var (only, _)] || files.Count == MaxEntries)
        {
            var shown = files.Take(MaxShown).Select((file, at) => $"{at + 1} ({file.Name}, {SizeText.Format(file.Bytes)})");
            throw Refusal.Invalid(files.Count is 0 or MaxEntries ? $"{name} is not the archive of a disk: it has no files, or thousands."
                : $"{name} has these files: {string.Join(", ", shown)}{(files.Count > MaxShown ? ", …" : "")}. Select one with --disk.");
        }
        return files.Count(file => file.Name == only) == 1 ? only : throw SeveralVersions(only);
    }

    Refusal SeveralVersions(string member) =>
        Refusal.Invalid($"{name} has several versions of '{member}'. Extract the right one, and import it.");

    [GeneratedRegex(@"^[-C]\S+ +\S+ +(?<size>\d{1,18}) \S+ \S+ (?<name>.+)$")]
    private static partial Regex ListedFile();

    [GeneratedRegex(@"^[hl]\S+ +\S+ +\d+ \S+ \S+ (?<name>.+?) (link to|->) (?<target>.+)$")]
    private static partial Regex ListedLink();

    /// <summary>Matches files that are commonly published beside a disk image, such as licenses and checksums.</summary>
    [GeneratedRegex(@"((^|/)(readme|licen[cs]e|copying|notice|changelog|vagrantfile|\w*sums?)"
        + @"|\.(txt|md|pdf|html?|json|xml|ya?ml|vmx|asc|sig|(sha|md5)\w*|ds_store))$", RegexOptions.IgnoreCase)]
    private static partial Regex Companion();
}
