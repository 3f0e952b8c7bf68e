using System.CommandLine;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>Downloads, verifies and unpacks an image into a temporary file. The pool is not changed before that has succeeded.</summary>
/// <param name="typed">A path or a web address.</param>
/// <param name="sizeBytes">From <c>--size</c>, or 0.</param>
sealed class StagedImage(ParseResult parsed, string typed, string format, long sizeBytes, bool quiet) : IDisposable
{
    const string Prefix = "spm-import-";

    readonly Uri? address = WebDownload.AddressOf(typed);
    readonly string name = WebDownload.AddressOf(typed) is { } web ? WebDownload.NameOf(web) : typed;
    ScratchDirectory? directory;

    public static Option<string> ChecksumOption { get; } = new("--checksum")
    {
        Description = "of the file as it is published: sha256:HEX, sha512:HEX, or the address or path of a list such as SHA256SUMS",
    };

    public static Option<string> DiskOption { get; } = new("--disk") { Description = "for an OVA with several disks: number or file name" };

    /// <summary>False for a local file that can be read as it is.</summary>
    public bool IsNeeded => MustFetch || format == "ova";

    /// <remarks>A tree is unpacked by its domain.</remarks>
    bool MayBeCompressed => format != "tree" && (address is not null
        || File.Exists(name) && Path.GetExtension(name).ToLowerInvariant() is ".gz" or ".xz" or ".zst" or ".zstd");

    bool MustFetch => address is not null || MayBeCompressed || parsed.GetValue(ChecksumOption) is not null;

    /// <summary>A VHD is 'vpc' to QEMU.</summary>
    public static DiskFormat Declared(string word) => word == "vhd" ? DiskFormat.Vpc : Enum.Parse<DiskFormat>(word, ignoreCase: true);

    public async Task<ImageSource> OpenAsync(CancellationToken stop)
    {
        if (parsed.GetValue(DiskOption) is not null && format != "ova")
        {
            throw Refusal.Invalid("--disk needs --format ova.");
        }
        var fetched = MustFetch ? await FetchAsync(stop) : name;
        var path = format == "ova" ? Temporary("disk") : fetched;
        var declared = format != "ova" ? Declared(format) : await TerminalProgress.RunAsync("extracting", quiet, progress =>
            OvaArchive.ExtractAsync(fetched, name, parsed.GetValue(DiskOption), path, sizeBytes, progress, stop));
        var source = await ImageSource.OpenStillAsync(name, declared, ImageFile.Open(path));
        // The user has never seen this file, so a warning is not enough.
        if (IsNeeded && await SourceHeader.WhyNotRawAsync(source.File, declared) is { } why)
        {
            source.Dispose();
            throw Refusal.Conflict($"{name} was not imported as raw: {why}.");
        }
        return source;
    }

    /// <returns>The temporary file.</returns>
    public async Task<string> FetchAsync(CancellationToken stop)
    {
        var file = address is null ? Path.GetFileName(name) : Uri.UnescapeDataString(address.Segments[^1]);
        var checksum = parsed.GetValue(ChecksumOption) is { } given ? await Checksum.ResolveAsync(given, file, stop) : null;
        var download = address is null ? null : new WebDownload(address);
        await using var source = download ?? (Stream)File.OpenRead(name);
        await (download?.OpenAsync(stop) ?? Task.CompletedTask);
        // A server may mislabel an image; a checksum settles that.
        if (download is { IsWebPage: true } && checksum is null)
        {
            throw Refusal.Conflict($"{name} is a web page, not a disk image. Use the address of the file itself, one that needs no login.");
        }
        var (path, length) = (Temporary("image"), source.CanSeek ? source.Length : download?.SizeBytes ?? 0);
        var wasCompressed = await TerminalProgress.RunAsync(download is null ? "unpacking" : "downloading", quiet, progress =>
            new Unpacking(source, name, checksum, read => progress.Report(length > 0 ? (double)read / length : 0), stop)
                .WriteAsync(path, MayBeCompressed, format == "ova" ? 0 : sizeBytes));
        return download is { IsOpenEnded: true } && checksum is null && !wasCompressed ? throw Refusal.Conflict(
            $"the server does not report the length of {name}, so a truncated download would go unnoticed. Specify --checksum.") : path;
    }

    public void Dispose() => directory?.Dispose();

    string Temporary(string file)
    {
        // Not /tmp, which is often in memory.
        var root = Environment.GetEnvironmentVariable("TMPDIR") is { Length: > 0 } chosen ? Path.GetFullPath(chosen) : "/var/tmp";
        if (directory is null)
        {
            ScratchDirectory.RemoveLeftovers(root, Prefix);
            directory = ScratchDirectory.Create(root, Prefix);
        }
        return directory.At(file);
    }
}
