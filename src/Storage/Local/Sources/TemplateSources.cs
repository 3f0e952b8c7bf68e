using OvirtSpm.Api.Client;
using OvirtSpm.DataPath;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Local.Sources.Trees;

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>Opens templates by their URLs.</summary>
/// <param name="open">Opens a file of this host.</param>
/// <param name="note">Receives warnings for the user.</param>
/// <param name="schemes">The directory of the helper programs for other schemes.</param>
sealed class TemplateSources(
    IVolumeServer server, string scratch, Func<string, IImageFile> open, IDiskFiles disks, TimeProvider clock, Action<string> note,
    string schemes = SchemeProgram.DefaultFolder) : ITemplateSources
{
    const string Tree = "tree";

    static readonly string[] diskFormats = ["raw", "qcow2", "vpc", "vmdk"];

    public TemplateOrigin Check(TemplateOrigin given)
    {
        var address = TemplateAddress.Parse(given.Uri);
        var format = given.Format switch { "vhd" => "vpc", null or "" when address.Scheme is "nbd" or "nbd+unix" or "spm" => "raw", var other => other ?? "" };
        if (format != Tree && !diskFormats.Contains(format))
        {
            throw Refusal.Invalid($"the format of {address.Shown} must be specified with --format: raw, qcow2, vhd or vmdk for a disk, "
                + "tree for an archive of a root file system.");
        }
        switch (address.Scheme)
        {
            case "file":
                return given with { Uri = $"file://{EncodePath(PathOf(address))}", Format = format };
            case "nbd" or "nbd+unix":
                NbdImage.Read(address);
                return format != Tree ? given with { Format = format }
                    : throw Refusal.Invalid($"{address.Shown} is a disk, but a tree requires an archive: specify one as file:///PATH.");
            case "spm":
                VolumeOf(address);
                return format == "raw" ? given with { Format = format }
                    : throw Refusal.Invalid($"{address.Shown} is sent as the disk that a guest sees, "
                        + "regardless of its format at the source: use --format raw.");
            default:
                SchemeProgram.For(address, schemes, clock);
                return given with { Format = format };
        }
    }

    public string Shown(string uri) => TemplateAddress.Show(uri);

    public async Task<ITemplateSource> OpenAsync(TemplateOrigin origin, CancellationToken stop)
    {
        var address = TemplateAddress.Parse(origin.Uri);
        switch (address.Scheme)
        {
            case "spm":
                return new DiskSource(await RemoteDisk.OpenAsync(
                    $"http://{address.Host}:{address.Port ?? NodeAddress.DefaultPort}",
                    address.User.Length > 0 ? Uri.UnescapeDataString(address.User) : null, VolumeOf(address), address.Shown, stop), disks);
            case "file" or "nbd" or "nbd+unix":
                return await OpenAsync(address, address.Shown, origin, () => Task.FromResult<string?>(null), stop);
            default:
                var program = SchemeProgram.For(address, schemes, clock);
                var place = await program.AttachAsync(stop);
                try
                {
                    return await OpenAsync(TemplateAddress.Parse(place.StartsWith('/') ? $"file://{EncodePath(place)}" : place),
                        address.Shown, origin, program.DetachAsync, stop);
                }
                catch
                {
                    await program.DetachAsync();
                    throw;
                }
        }
    }

    async Task<ITemplateSource> OpenAsync(
        TemplateAddress address, string shown, TemplateOrigin origin, Func<Task<string?>> detach, CancellationToken stop)
    {
        var file = address.Scheme == "file" ? OpenFile(PathOf(address), shown) : await NbdImage.OpenAsync(address, shown, clock, stop);
        try
        {
            return new FileSource(
                await SourceReading.RunAsync(file, shown, () => ReadAsync(file, shown, origin, stop), stop), file, shown, detach, note);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    async Task<ITemplateSource> ReadAsync(IImageFile file, string shown, TemplateOrigin origin, CancellationToken stop)
    {
        if (file.SizeBytes <= 0)
        {
            throw Refusal.Conflict($"{shown} is empty. Is it still being written, or was it copied without its content?");
        }
        if (origin.Format == Tree)
        {
            return new TreeSource(file, shown, origin.AllowDevices, clock);
        }
        var image = await ImageSource.OpenLockedAsync(shown, Enum.Parse<DiskFormat>(origin.Format, ignoreCase: true), file);
        if (image.Doubt is { } doubt)
        {
            note(doubt);
        }
        return new DiskSource(await QemuTransfer.OpenAsync(server, scratch, image, clock, stop), disks);
    }

    IImageFile OpenFile(string path, string shown)
    {
        try
        {
            return open(path);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or Refusal)
        {
            var code = failed switch { Refusal refusal => refusal.Code, FileNotFoundException or DirectoryNotFoundException => RefusalCode.NotFound, _ => RefusalCode.Unavailable };
            throw new Refusal(code, $"{shown} cannot be read: {failed.Message}");
        }
    }

    static string PathOf(TemplateAddress address) => address is { Host: "" or "localhost", Port: null, User: "", Query: "", Path: ['/', ..] path } && !path.Contains('\0', StringComparison.Ordinal) ? path
        : throw Refusal.Invalid($"'{address.Shown}' is not the address of a local file: use file:///PATH, with '?' as %3F and '%' as %25.");

    static string VolumeOf(TemplateAddress address) => address is { Host.Length: > 0, Query: "", Path: ['/', .. { Length: > 0 } volume] } && !address.TypedPath.AsSpan(1).Contains('/') ? volume
        : throw Refusal.Invalid(
            $"'{address.Shown}' is not the address of a volume: use spm://HOST:PORT/VOLUME, with any node of its domain.");

    /// <summary>Encodes a path for a URL, escaping only what is necessary, so that the result is canonical and readable.</summary>
    static string EncodePath(string path) => string.Concat(
        path.Select(letter => letter is '%' or '?' or '#' || char.IsControl(letter) ? Uri.EscapeDataString($"{letter}") : $"{letter}"));
}
