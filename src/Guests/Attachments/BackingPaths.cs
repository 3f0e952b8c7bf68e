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
        // A live merge through libvirt can record qcow2 for a raw parent. That misleads QEMU only if the parent looks like an image.
        var isHarmless = below.IsRaw && header.BackingFormat == "qcow2" && !await HasQcow2MagicAsync(open, below);
        var format = below.IsRaw && !isHarmless ? VolumeFormat.Raw : VolumeFormat.Cow;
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

    static async Task<bool> HasQcow2MagicAsync(Func<string, IImageFile> open, DiskLayer layer)
    {
        using var image = open(layer.Path);
        var start = new byte[4];
        await image.ReadAsync(0, start);
        return start is [(byte)'Q', (byte)'F', (byte)'I', 0xFB];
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
