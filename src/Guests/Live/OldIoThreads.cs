namespace OvirtSpm.Guests.Live;

/// <summary>Detects the I/O threads of a QEMU before 9.0, in which some block operations abort or deadlock.</summary>
static class OldIoThreads
{
    /// <remarks>Any I/O thread counts, because a disk enters its thread only when the guest's driver starts.</remarks>
    public static async Task<bool> AreUsedAsync(GuestOrders orders)
    {
        try
        {
            return await orders.VersionAsync() < new Version(9, 0) && (await orders.RunAsync("query-iothreads")).GetArrayLength() > 0;
        }
        catch (QmpCommandException)
        {
            // qemu-storage-daemon lacks the command.
            return false;
        }
    }

    /// <summary>A mirror that replaces a node below a throttle filter locks the I/O thread twice, and then waits for it forever.</summary>
    public static async Task RefuseMirrorUnderThrottleAsync(LiveGuest guest, LiveDisk disk)
    {
        if (disk.Chain.Root == disk.Image.Node || !await AreUsedAsync(guest.Orders))
        {
            return;
        }
        var nodes = await guest.Orders.RunAsync("query-named-block-nodes", new { Flat = true });
        if (nodes.EnumerateArray().Any(node => node.GetProperty("drv").GetString() == "throttle"))
        {
            throw Refusal.Unsupported($"guest '{guest.Name}' has an I/O thread and a throttle filter, and QEMU before 9.0 hangs when it "
                + "moves such a disk. Repeat the command while the guest is off.");
        }
    }
}
