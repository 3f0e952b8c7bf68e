using OvirtSpm.Guests.Watches;

namespace OvirtSpm.Guests.Live;

/// <summary>Notifies QEMU after a running guest's volume on local storage has been resized.</summary>
static class LocalResize
{
    public static async Task NotifyAsync(GuestService guests, Guid volume, string path, long sizeBytes)
    {
        foreach (var (asked, watch) in guests.Watches().Where(one => guests.NamesWith(volume).Contains(one.Asked.Name)))
        {
            try
            {
                if (watch.Orders is { } orders && (await orders.GraphAsync())?.Images.FirstOrDefault(open => open.Path == path && open.Format == "raw") is { } image && image.SizeBytes <= sizeBytes)
                {
                    await orders.RunAsync("block_resize", new { NodeName = image.Node, Size = sizeBytes });
                    watch.RefreshDisks();
                }
            }
            catch (Exception failed) when (failed is QmpCommandException or QmpSessionException)
            {
                throw Refusal.Unavailable($"the volume was resized, but guest '{asked.Name}' was not notified: {failed.Message}. "
                    + "Repeat the command with the same size.");
            }
        }
    }
}
