using System.CommandLine;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>Opens and checks the image that a command names. No volume is complete before that has succeeded.</summary>
/// <param name="typed">A path or a web address.</param>
/// <param name="sizeBytes">From <c>--size</c>, or 0.</param>
sealed class StagedImage(ParseResult parsed, string typed, string format, long sizeBytes, bool quiet) : IDisposable
{
    readonly ImageFetch fetch = new(typed, format, parsed.GetValue(ChecksumOption), sizeBytes, quiet);

    public static Option<string> ChecksumOption { get; } = new("--checksum")
    {
        Description = "of the file as it is published: sha256:HEX, sha512:HEX, or the address or path of a list such as SHA256SUMS",
    };

    public static Option<string> DiskOption { get; } = new("--disk") { Description = "for an OVA with several disks: number or file name" };

    /// <summary>False for a local file that can be read as it is.</summary>
    public bool IsNeeded => fetch.IsNeeded || format == "ova";

    /// <summary>Completes during <see cref="OpenAsync"/> if the image can be read while it is unpacked; otherwise never.</summary>
    public Task<ArrivingImage> Arriving => fetch.Arriving;

    /// <summary>A VHD is 'vpc' to QEMU.</summary>
    public static DiskFormat Declared(string word) => word == "vhd" ? DiskFormat.Vpc : Enum.Parse<DiskFormat>(word, ignoreCase: true);

    public static void WarnOf(ImageSource source)
    {
        if (source.Doubt is { } doubt)
        {
            Console.Error.WriteLine($"spm: warning: {doubt}");
        }
    }

    public async Task<ImageSource> OpenAsync(CancellationToken stop)
    {
        if (parsed.GetValue(DiskOption) is not null && format != "ova")
        {
            throw Refusal.Invalid("--disk needs --format ova.");
        }
        var name = fetch.Name;
        var fetched = fetch.IsNeeded ? await FetchAsync(stop) : name;
        var path = format == "ova" ? fetch.Temporary("disk") : fetched;
        var declared = format != "ova" ? Declared(format) : await TerminalProgress.RunAsync("extracting", quiet, progress =>
            OvaArchive.ExtractAsync(fetched, name, parsed.GetValue(DiskOption), path, sizeBytes, progress, stop));
        var source = await ImageSource.OpenStillAsync(name, declared, ImageFile.Open(path));
        // The user has never seen this file, so a warning is not enough.
        if (IsNeeded && await SourceHeader.WhyNotRawAsync(source.File, declared) is { } why)
        {
            source.Dispose();
            throw Refusal.Conflict($"{name} was not imported as raw: {why}.");
        }
        WarnOf(source);
        // The increments of earlier releases are not marked in their headers.
        if (await BackupManifest.IsIncrementAsync(typed, source.File, stop))
        {
            source.Dispose();
            throw Refusal.Conflict($"{typed} was not imported: {SourceHeader.IncrementAlone}. Nothing was written.");
        }
        return source;
    }

    /// <returns>The temporary file.</returns>
    public Task<string> FetchAsync(CancellationToken stop) => fetch.RunAsync(stop);

    public void Dispose() => fetch.Dispose();
}
