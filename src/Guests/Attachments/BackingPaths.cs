using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Guests.Attachments;

/// <summary>Provides the paths that libvirt derives from the backing file names in a chain's headers.</summary>
static class BackingPaths
{
    /// <param name="chain">The active layers, top first.</param>
    public static async Task ProvideAsync(DiskLinks links, IEnumerable<DiskLayer> chain)
    {
        if (links.OpenImage is not { } open)
        {
            return;
        }
        foreach (var layer in chain.SkipLast(1).Where(layer => !layer.IsSocket))
        {
            try
            {
                using var image = open(layer.Path);
                links.AllowBackingName((await Qcow2Image.OpenAsync(image)).Extensions.BackingFile ?? "");
            }
            catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or Refusal or Qcow2Refused)
            {
                // libvirt reports the failure if it needs that header.
            }
        }
    }
}
