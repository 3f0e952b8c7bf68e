namespace OvirtSpm.Guests.Control;

/// <summary>Reads the start of a disk on this host, without a lock that would keep a guest from starting.</summary>
static class DiskPeek
{
    public static async Task<byte[]> ReadAsync(LiveHost host, string reference)
    {
        var all = await host.Volumes.ReadAsync();
        var top = all.FirstOrDefault(volume => volume.Name == reference) ?? throw Refusal.NotFound($"volume {reference} was not found.");
        var chain = GuestDisk.Chain(top, all);
        await using var disk = await (host.Images ?? throw Refusal.Unsupported("this node cannot read images.")).PeekAsync(chain);
        var start = new byte[Math.Min(disk.SizeBytes, DefinitionStep.Peek.MostBytes)];
        await disk.ReadAsync(0, start, host.Ending);
        return start;
    }
}
