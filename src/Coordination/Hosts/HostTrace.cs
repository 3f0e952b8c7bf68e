using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination.Hosts;

/// <summary>What the storage shows about a host id that may be a starting node's own.</summary>
/// <param name="Record">Null if the node stopped during its first join.</param>
/// <param name="LeaseName">The name under which the host id is held, or was last held.</param>
sealed record HostTrace(int Id, HostRecord? Record, string LeaseName)
{
    public bool IsHeld { get; init; }

    /// <summary>Volumes are recorded as active under the host id.</summary>
    public bool HasEntries { get; init; }

    /// <summary>The boot that wrote the record was confirmed dead.</summary>
    public bool IsConfirmedDead { get; init; }

    /// <inheritdoc cref="HostIdOwnership.IsRecordedAsync"/>
    public bool HasOwnMachineId { get; init; }

    /// <summary>Reads the host ids that share the claimant's machine id, boot or name, and those that it has saved or configured.</summary>
    public static async Task<IReadOnlyList<HostTrace>> ReadAsync(IControlArea area, HostClaim claim)
    {
        var self = claim.Self;
        var records = await new HostRecordStore(area).ReadUpToAsync(HostIdChoice.Last);
        var traces = new List<HostTrace>();
        foreach (var id in Enumerable.Range(1, HostIdChoice.Last))
        {
            var record = records[id - 1].Newest;
            if (claim.Names(id) || record?.MachineId == self.MachineId || record?.BootId == self.BootId || record?.Name == self.Name)
            {
                traces.Add(await ReadAsync(area, self with { HostId = id }, record));
            }
        }
        return traces;
    }

    static async Task<HostTrace> ReadAsync(IControlArea area, HostIdentity self, HostRecord? record)
    {
        var sector = new byte[area.SectorSize];
        await area.Ids.ReadAsync((long)(self.HostId - 1) * area.SectorSize, sector);
        var isReadable = LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease) == RecordError.None;
        return new HostTrace(self.HostId, record, isReadable ? $"{lease!.Resource}" : "")
        {
            IsHeld = !isReadable || lease!.Timestamp != 0,
            HasEntries = await area.ReadEntryOwnerAsync(self) != EntryOwner.None,
            IsConfirmedDead = record is not null && await new MemberRecordStore(area).IsClosedAsync(self.HostId, record.Generation),
            HasOwnMachineId = await new HostIdOwnership(area, self).IsRecordedAsync(),
        };
    }
}
