using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Storage.Block.Activation;

/// <summary>G8: detects the programs that may have written to a volume without renewing its <see cref="WriteStamp"/>.</summary>
/// <remarks>
/// Every writer holds a host id. An offline command or a repair must acquire one, which raises its generation, and each of its
/// activations raises a sequence number in its activation map.
/// </remarks>
static class UnstampedWriters
{
    /// <returns>A text that changes whenever such a program may have written; null if that cannot be detected.</returns>
    public static async Task<string?> DescribeAsync(IControlArea area)
    {
        var sectors = new byte[SpmLayout.Hosts * area.SectorSize];
        await area.Ids.ReadAsync(0, sectors);
        var members = await new MemberRecordStore(area).ReadUpToAsync(SpmLayout.Hosts);
        List<string> parts = [$"{area.Superblock.Pool}"];
        for (var host = 1; host <= SpmLayout.Hosts; host++)
        {
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sectors.AsSpan((host - 1) * area.SectorSize, area.SectorSize), out var id);
            if (error != Leases.OnDisk.RecordError.None || id!.Timestamp != 0 && !HostIdentity.IsLeaseName($"{id.Resource}"))
            {
                return null;
            }
            parts.Add($"{host}:{id.OwnerGeneration}");
            var stamps = members[host - 1].Newest is { IsClosed: false } node && node.Generation == id.OwnerGeneration;
            if (id.OwnerGeneration > 0 && !stamps)
            {
                if (await StoredActivations.ReadAsync(area, host) is not { IsReadable: true } map)
                {
                    return null;
                }
                parts.AddRange(map.Parts.Select(part => $"{part.Sector!.Sequence}"));
            }
        }
        return string.Join(' ', parts);
    }
}
