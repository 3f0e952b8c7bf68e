namespace OvirtSpm.Coordination.Hosts;

/// <summary>Reads any host's activation map.</summary>
static class StoredActivations
{
    public static async Task<HostActivations> ReadAsync(IControlArea domain, int hostId)
    {
        var place = HostActivations.Place(domain.Layout, hostId);
        var bytes = new byte[place.SizeBytes];
        await domain.Spm.ReadAsync(place.OffsetBytes, bytes);
        return HostActivations.Read(domain.Layout, domain.Superblock.Pool, hostId, bytes);
    }
}
