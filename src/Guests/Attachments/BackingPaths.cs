using System.Text;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Checks and provides the paths that libvirt derives from the backing file names in a chain's headers.</summary>
static class BackingPaths
{
    /// <param name="chain">The active layers, top first.</param>
    /// <exception cref="Refusal">On this host, a header leads elsewhere than to the layer below.</exception>
    public static async Task ProvideAsync(DiskLinks links, IReadOnlyList<DiskLayer> chain)
    {
        if (links.OpenImage is not { } open)
        {
            return;
        }
        foreach (var (layer, below) in chain.Zip(chain.Skip(1)).Where(pair => !pair.First.IsSocket))
        {
            if (await TryReadAsync(open, layer) is not { BackingFile: { } name } header)
            {
                continue;
            }
            if (await FaultAsync(open, header, below, chain) is { } fault)
            {
                throw Refusal.Conflict($"volume {layer.Volume} cannot be used: {fault}. {BackingRecord.Advice(chain[0].Volume)}.");
            }
            try
            {
                links.AllowBackingName(name);
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                // libvirt reports the failure if it needs that path.
            }
        }
    }

    static async Task<string?> FaultAsync(
        Func<string, IImageFile> open, Qcow2Extensions header, DiskLayer below, IReadOnlyList<DiskLayer> chain)
    {
        // A live job can record qcow2, or a protocol's name, for a raw parent. That misleads only if the parent looks like an image.
        var isRawInDoubt = below.IsRaw && header.BackingFormat != "raw";
        if (isRawInDoubt && await MayNameOtherFilesAsync(open, below))
        {
            return $"its header gives the backing file the format '{header.BackingFormat}', and its raw parent begins like an image";
        }
        var format = below.IsRaw && header.BackingFormat != "qcow2" ? VolumeFormat.Raw : VolumeFormat.Cow;
        if (BackingRecord.Fault(header, below.Volume, format) is { } fault)
        {
            return fault;
        }
        // The UUID in a path proves nothing: any user can create a file with that name.
        var own = chain.Select(layer => RealPath.Of(layer.Path)).ToList();
        bool IsForeign(string path) => RealPath.Of(path) is { } real && !own.Contains(real);
        return BackingName.PathsOf(header.BackingFile!).Find(IsForeign) is { } other
            ? $"its header names the backing file {other}, which is not the volume {below.Volume} of this domain" : null;
    }

    /// <summary>Whether libvirt would take the content for a format that can refer to files: qcow, qcow2, QED, VMDK or COW.</summary>
    static async Task<bool> MayNameOtherFilesAsync(Func<string, IImageFile> open, DiskLayer layer)
    {
        using var image = open(layer.Path);
        var start = new byte[4];
        await image.ReadAsync(0, start);
        return Encoding.Latin1.GetString(start) is "QFI\u00fb" or "QED\0" or "KDMV" or "OOOM";
    }

    static async Task<Qcow2Extensions?> TryReadAsync(Func<string, IImageFile> open, DiskLayer layer)
    {
        try
        {
            using var image = open(layer.Path);
            return (await Qcow2Image.OpenAsync(image)).Extensions;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or Refusal or Qcow2Refused)
        {
            // libvirt reports the failure if it needs that header.
            return null;
        }
    }
}
