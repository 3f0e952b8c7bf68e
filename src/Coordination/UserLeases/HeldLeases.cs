using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.UserLeases;

/// <summary>Reads the host id leases and the SPM lease from the storage.</summary>
static class HeldLeases
{
    public static async Task<HeldLeasesReply> ReadAsync(IControlArea controlArea)
    {
        var hosts = await LeaseDump.HostsAsync(controlArea.Ids, controlArea.Geometry);
        var spm = await LeaseDump.ResourceAsync(controlArea.Leases, controlArea.SpmLeaseOffset, controlArea.Geometry);
        return new HeldLeasesReply(
            controlArea.Lockspace,
            [.. hosts.Where(host => host.Error != RecordError.None || host.Record is { OwnerId: > 0 }).Select(Describe)],
            IControlArea.SpmResource, Word(spm.LeaderError), spm.Leader?.OwnerId, spm.Leader?.OwnerGeneration, spm.Leader?.LeaseVersion,
            spm.Leader?.Timestamp);
    }

    static HostLeaseReply Describe(LeaseDump.HostSector host) => new(
        host.HostId, Word(host.Error), host.Record?.Resource.ToString(), host.Record?.OwnerGeneration, host.Record?.Timestamp, host.Record?.IoTimeoutSeconds, host.OffsetBytes);

    static string? Word(RecordError error) => error == RecordError.None ? null : error.ToString();
}
