using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Node.LeaseService;

/// <summary>R29: finds the damaged sectors of a lease, and rewrites them once their hosts are proven free or dead.</summary>
/// <remarks>
/// Neither ovirt-spm nor sanlock can acquire a lease with a damaged sector, so its state cannot change between the check and the write. An
/// erased vote may have been the only record of a Paxos decision. That is safe: any host that learned the decision has written the leader
/// record, and the vote's own host is gone. A new leader record is free and has the highest version of any vote, so versions never
/// decrease.
/// </remarks>
sealed class LeaseRepair(IControlArea controlArea, ILeaseArea area, long offset, string name, TimeProvider bootClock)
{
    /// <param name="Hosts">The hosts that must be proven free or dead before the repair.</param>
    public sealed record Fault(string Where, RecordError Error, long OffsetBytes, IReadOnlyList<int> Hosts, byte[] Before, byte[] After);

    /// <summary>Lists the damaged sectors. Writes nothing.</summary>
    /// <exception cref="Refusal">The area belongs to another lease, or its damage cannot be repaired.</exception>
    public async Task<IReadOnlyList<Fault>> FindAsync()
    {
        var geometry = controlArea.Geometry;
        var image = new byte[geometry.AlignBytes];
        await area.ReadAsync(offset, image);
        var view = await LeaseDump.ResourceAsync(area, offset, geometry);
        var faults = view.Votes.Where(vote => vote.Error != RecordError.None).Select(vote => Of(
            $"vote of host id {vote.HostId}", vote.Error, vote.OffsetBytes, [vote.HostId], new byte[geometry.SectorSize])).ToList();
        switch (view.LeaderError)
        {
            case RecordError.None when !view.Leader!.Lockspace.Matches(LeaseName.Of(controlArea.Lockspace))
                || !view.Leader.Resource.Matches(LeaseName.Of(name)):
                throw Refusal.Conflict($"offset {offset} contains the lease '{view.Leader.Resource}' of lockspace "
                    + $"'{view.Leader.Lockspace}', not '{name}': nothing is damaged; that offset belongs to a different lease. "
                    + "See 'spm lease rebuild-index'.");
            case RecordError.None:
                break;
            case RecordError.WrongChecksum or RecordError.WrongMagic:
                var version = view.Votes.Where(vote => vote.Error == RecordError.None).Select(vote => vote.Vote.LeaseVersion).DefaultIfEmpty().Max();
                // Find all possible holders. The owner voted in the highest version, or in the one before if a ballot is in progress. A
                // shared holder is marked in its own sector.
                int[] hosts = [.. view.Votes.Where(vote => vote.Error != RecordError.None || vote.Mode.IsShared || vote.Vote.LeaseVersion + 1 >= version).Select(vote => vote.HostId)];
                faults.Add(
                    Of("leader", view.LeaderError, 0, hosts, ResourceFormat.FreeLeader(geometry, controlArea.Lockspace, name, version)));
                break;
            default:
                throw Refusal.Damaged($"the leader of '{name}' has no repairable damage: {view.LeaderError.Explain()}.");
        }
        return faults;

        Fault Of(string where, RecordError error, long at, IReadOnlyList<int> hosts, byte[] after) =>
            new(where, error, at, hosts, image[(int)at..((int)at + geometry.SectorSize)], after);
    }

    /// <summary>Returns those of the hosts whose host id is held or unreadable.</summary>
    public async Task<IReadOnlyList<HostHolder>> HoldersAsync(IReadOnlyList<int> hosts)
    {
        var size = controlArea.SectorSize;
        var sector = new byte[size];
        var held = new List<HostHolder>();
        foreach (var host in hosts)
        {
            await controlArea.Ids.ReadAsync(controlArea.Geometry.HostIdOffset(host), sector);
            var error = LeaderRecord.TryParse(LeaderKind.HostId, sector, out var lease);
            if (error != RecordError.None || lease!.Timestamp != 0)
            {
                held.Add(new HostHolder(host, error, lease));
            }
        }
        return held;
    }

    /// <summary>Proves that all affected hosts are gone, then rewrites each sector if it has not changed since it was found.</summary>
    /// <param name="wait">Watch hosts that hold their id until they are proven dead, instead of refusing.</param>
    /// <param name="self">This command's host id. Its previous holder is gone, or it could not have been acquired (R7).</param>
    /// <param name="mayWrite">Returns whether this command still holds its host id.</param>
    public async Task WriteAsync(IReadOnlyList<Fault> faults, bool wait, int self, Func<bool> mayWrite, CancellationToken stop)
    {
        var held = await HoldersAsync([.. faults.SelectMany(fault => fault.Hosts).Where(host => host != self).Distinct()]);
        if (held.Count > 0 && !wait)
        {
            throw Refusal.Conflict($"{held[0].Name} holds its host id, so the damaged record may belong to it. "
                + "Use --wait to repair once it is proven dead, or stop that host.");
        }
        if (held.FirstOrDefault(holder => !SpmLayout.IsHost(holder.HostId)) is { } beyond)
        {
            throw Refusal.Conflict($"{beyond.Name} is outside the host id range of this pool and cannot be monitored. Stop that host.");
        }
        if (await new HostWatch(controlArea, bootClock).FindLivingAsync(held, stop) is { } living)
        {
            throw Refusal.Conflict(
                $"{living.Name} is alive or its state is unknown, so its records are not rewritten. Stop that host first.");
        }
        foreach (var fault in faults)
        {
            var now = new byte[controlArea.SectorSize];
            await area.ReadAsync(offset + fault.OffsetBytes, now);
            if (!now.AsSpan().SequenceEqual(fault.Before))
            {
                throw Refusal.Conflict($"the {fault.Where} of '{name}' changed in the meantime: another program is writing it. Try again.");
            }
            if (!mayWrite())
            {
                throw Refusal.Unavailable("this command lost its host id before the repair was complete. It is safe to run it again.");
            }
            await area.WriteAsync(offset + fault.OffsetBytes, fault.After);
        }
    }
}
