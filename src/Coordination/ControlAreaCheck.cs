using OvirtSpm.Formats;
using OvirtSpm.Leases.OnDisk;
using LeaseError = OvirtSpm.Leases.OnDisk.RecordError;

namespace OvirtSpm.Coordination;

/// <summary>Checks a pool's leases and host records, and reports the location of any damage.</summary>
static class ControlAreaCheck
{
    public static async Task HostIdsAsync(ILeaseArea ids, string lockspace, List<Finding> findings)
    {
        var size = ids.SectorSize;
        var sectors = new byte[SpmLayout.Hosts * size];
        await ids.ReadAsync(0, sectors);
        var held = 0;
        for (var id = 1; id <= SpmLayout.Hosts; id++)
        {
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sectors.AsSpan((id - 1) * size, size), out var lease);
            held += error == LeaseError.None && lease!.Timestamp != 0 ? 1 : 0;
            if (error != LeaseError.None || lease!.Lockspace.ToString() != lockspace)
            {
                findings.Add(new(false, "ids", $"host id {id}, byte {(id - 1) * size}: {(error == LeaseError.None ? $"belongs to lockspace {lease!.Lockspace}" : error)}; no host can use this host id"));
            }
        }
        findings.Add(new(true, "ids", $"{held} host ids held"));
    }

    public static async Task SpmLeaseAsync(ILeaseArea leases, long offset, LeaseGeometry geometry, List<Finding> findings)
    {
        var size = leases.SectorSize;
        var area = new byte[(2 + SpmLayout.Hosts) * size];
        await leases.ReadAsync(offset, area);
        var error = LeaderRecord.TryParse(LeaderKind.Resource, area.AsSpan(0, size), out var leader);
        findings.Add(error == LeaseError.None
            ? new(true, "leases", $"SPM lease: version {leader!.LeaseVersion}, {(leader.Timestamp == 0 ? "free" : $"held by host id {leader.OwnerId} generation {leader.OwnerGeneration}")}")
            : new(false, "leases", $"SPM lease, leader at byte {offset}: {error}; no host can become SPM"));
        for (var id = 1; id <= SpmLayout.Hosts; id++)
        {
            if (BallotBlock.TryParse(area.AsSpan((id + 1) * size, size), id, geometry.MaxHosts, out _) is var vote and not LeaseError.None)
            {
                findings.Add(new(false, "leases", $"SPM lease, vote of host id {id} at byte {offset + (long)(id + 1) * size}: {vote}; no host can win a ballot (R29)"));
            }
        }
    }

    public static async Task RecordsAsync(IControlArea controlArea, List<Finding> findings)
    {
        foreach (var pair in await new HostRecordStore(controlArea).ReadAllAsync())
        {
            if (pair.Reading(pair.Newest?.Generation ?? 0) is HostRecordReading.Unreadable bad)
            {
                findings.Add(new(false, "spm", $"host record of id {pair.Host}: {Explanation.Of(bad.First)}; {Explanation.Of(bad.Second)}"));
            }
        }
    }
}
