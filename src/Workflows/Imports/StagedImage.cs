using System.Text.RegularExpressions;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Fetches, unpacks and validates the image that a command names. No import completes before this has succeeded.</summary>
/// <param name="typed">A path or a web address.</param>
/// <param name="sizeBytes">From <c>--size</c>, or 0.</param>
/// <param name="checksum">From <c>--checksum</c>, or null.</param>
/// <param name="wanted">From <c>--disk</c>: the member of an archive, or null.</param>
sealed partial class StagedImage(WorkflowContext context, string typed, string format, long sizeBytes, string? checksum, string? wanted)
    : IDisposable
{
    /// <summary>What <c>split</c> may have added to a name: a number, or letters that count up from <c>aa</c>.</summary>
    const string PartSuffix = @"([._-]?(part)?[._-]?(\d+|a*[a-f][a-z]))?$";

    readonly ImageFetch fetch = new(context, typed, format, checksum, sizeBytes);

    /// <summary>The file that was extracted from an archive, if any.</summary>
    (string Name, bool IsDecompressed)? member;

    /// <summary>False for a local file that can be read as it is.</summary>
    public bool IsNeeded => fetch.IsNeeded || format == "ova";

    /// <summary>Completes during <see cref="OpenAsync"/> if the image can be read while it is unpacked; otherwise never.</summary>
    public Task<ArrivingImage> Arriving => fetch.Arriving;

    /// <summary>Parses a --format value. QEMU's name for VHD is 'vpc'.</summary>
    public static DiskFormat Declared(string word) => word == "vhd" ? DiskFormat.Vpc : Enum.Parse<DiskFormat>(word, ignoreCase: true);

    public static void WarnOf(WorkflowContext context, ImageSource source)
    {
        if (source.Doubt is { } doubt)
        {
            context.Warn(doubt);
        }
    }

    public async Task<ImageSource> OpenAsync(CancellationToken stop)
    {
        var name = fetch.Name;
        if (WebDownload.AddressOf(typed) is null && typed.Contains("://", StringComparison.Ordinal) && !Path.Exists(typed))
        {
            throw Refusal.Unavailable($"{WebDownload.Redact(typed).Split('?')[0]} is neither a file nor an http or https address. "
                + "Download the image, and import the file.");
        }
        var (path, declared) = await ExtractAsync(fetch.IsNeeded ? await FetchAsync(stop) : name, stop);
        var source = await ImageSource.OpenLockedAsync(name, declared, ImageFile.Open(path));
        if (fetch.HasChanged)
        {
            source.Dispose();
            throw Refusal.Conflict($"{name} was modified while it was read. Stop the program that writes it, then import it again.");
        }
        // Refuse rather than warn: the user may never have seen the unpacked file.
        if (IsNeeded && await SourceHeader.WhyNotRawAsync(source.File, declared) is { } why)
        {
            source.Dispose();
            var advice = format == "ova" ? $" That applies to its disk '{member?.Name}', so extract it with 'tar -xf' first." : "";
            throw Refusal.Conflict($"{name} was not imported as raw: {why}.{advice}");
        }
        if (declared == DiskFormat.Raw && IsStillPacked() && source.Doubt is null && !await SourceHeader.IsPartitionedAsync(source.File))
        {
            source.Dispose();
            var packed = member is { Name: var inner } ? $"'{inner}' in {name}" : name;
            throw Refusal.Damaged($"{packed} is named like a packed file, but it is damaged, split, or packed in a way that is not "
                + "supported. Unpack it first. If it is a raw disk, give the file another name.");
        }
        WarnOf(context, source);
        // The increments of earlier releases are not marked in their headers.
        if (await BackupManifest.IsIncrementAsync(typed, source.File, stop))
        {
            source.Dispose();
            throw Refusal.Conflict($"{typed} was not imported: {SourceHeader.IncrementAlone}. Nothing was written.");
        }
        return source;
    }

    /// <returns>A temporary file, or the local file itself if it needs no copy.</returns>
    public Task<string> FetchAsync(CancellationToken stop) => fetch.RunAsync(stop);

    public void Dispose() => fetch.Dispose();

    [GeneratedRegex(@"\.(zip|7z|z\d\d|tar(\.\w+)?|tgz|txz|tzst|tbz2?)" + PartSuffix, RegexOptions.IgnoreCase)]
    private static partial Regex ArchiveName();

    [GeneratedRegex(@"\.(gz|xz|zstd?|bz2|lzma|lz4)" + PartSuffix, RegexOptions.IgnoreCase)]
    private static partial Regex CompressedName();

    /// <summary>Any bytes make a raw disk, so only the name can reveal a packed file whose signature is missing.</summary>
    bool IsStillPacked()
    {
        var (name, isDecompressed) = member ?? (fetch.Name, fetch.IsDecompressed);
        return ArchiveName().IsMatch(name) || CompressedName().IsMatch(isDecompressed ? CompressedName().Replace(name, "") : name);
    }

    /// <returns>The disk in an archive, or else the file itself.</returns>
    async Task<(string Path, DiskFormat Format)> ExtractAsync(string file, CancellationToken stop)
    {
        using var content = fetch.MayBeCompressed ? ImageFile.Open(file) : null;
        if (format != "ova" && (content is null || !await DiskArchive.IsArchiveAsync(content)))
        {
            return wanted is null ? (file, Declared(format)) : throw Refusal.Invalid("--disk needs --format ova, or a zip or tar archive.");
        }
        if (checksum is not null && fetch.Name.EndsWith(".ovf", StringComparison.OrdinalIgnoreCase))
        {
            context.Warn("--checksum covers only the descriptor. The disk is verified only against an .mf file beside it.");
        }
        var disk = fetch.Temporary("disk");
        return (disk, await context.WithBarAsync("extracting", async progress =>
        {
            if (format == "ova")
            {
                var described = await new OvaArchive(file, fetch.Name, wanted, progress, stop) { Warn = context.Warn }
                    .ExtractAsync(disk, sizeBytes);
                member = (described.File, described.IsCompressed);
                return described.Format;
            }
            member = (await new DiskArchive(file, fetch.Name, wanted, progress, stop).ExtractAsync(disk, sizeBytes), false);
            return Declared(format);
        }));
    }
}
