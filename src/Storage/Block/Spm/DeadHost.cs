using Microsoft.Extensions.Logging;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Storage.Block.Power;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R11: handles an operator's confirmation that a host is dead, by clearing that host's activation map.</summary>
/// <remarks>
/// An expired lease proves only that the node has stopped. QEMU may still be writing to extents that would be reallocated, and only an
/// operator or verified fencing can rule that out. The operator must therefore give the host's name, and the action is logged. If the node
/// does return, it rereads its map and stops serving the volumes whose entries are gone.
/// </remarks>
sealed class DeadHost(SpmTerm term, Membership membership, ILogger log, IHostFence? power = null)
{
    /// <param name="hosts">The hosts that match the operator's request; there must be exactly one.</param>
    public async Task<ConfirmDeadReply> ConfirmAsync(IReadOnlyList<KnownHost> hosts, string name)
    {
        term.Fence.RefuseInterim();
        await term.Fence.RequireTermAsync();
        var host = DeadHostCheck.Only(hosts);
        if (host.IsUnused && (await ReadMapAsync(host)).IsIdle)
        {
            throw Refusal.NotFound($"host id {host.Id} was never used in this pool, so it blocks nothing. 'spm host list' shows the hosts.");
        }
        var hasLeft = host is { State: HostState.Free, Record: { Url: [_, ..] } record }
            && power is not null && await power.ProbeAsync(record) == HostSign.Silent;
        new DeadHostCheck(membership).Check(host, name, hasLeft);
        if (!membership.TryLockOther(host.Id))
        {
            throw Refusal.Conflict(
                $"a process on this host holds host id {host.Id}: {host} is alive, or its last writes are still in flight.");
        }
        try
        {
            return await ClearAsync(host);
        }
        finally
        {
            membership.UnlockOther(host.Id);
        }
    }

    Task<HostActivations> ReadMapAsync(KnownHost host) => StoredActivations.ReadAsync(term.Domain, host.Id);

    async Task<ConfirmDeadReply> ClearAsync(KnownHost host)
    {
        // Even a host id that was never used may need clearing: an unreadable map counts as listing every volume.
        var map = await ReadMapAsync(host);
        var cleared = map.Active().Select(entry => entry.Slot).ToList();
        var fenced = new FencedArea(term.Domain.Spm, term.Fence);
        var repaired = 0;
        for (var part = 0; part < map.Parts.Count; part++)
        {
            var sector = map.Parts[part].Sector;
            if (sector is { IsIdle: true })
            {
                continue;
            }
            // Recheck the host id immediately before each write: the host may have rejoined, and its entries are then live.
            if (!await membership.IsUnchangedAsync(host.View))
            {
                throw Refusal.Conflict($"{host} has rejoined. No further changes were made; deactivate its volumes on that host.");
            }
            repaired += sector is null ? 1 : 0;
            var write = map.Clear(part, membership.Identity.MapOwner, membership.Generation);
            await fenced.WriteAsync(write.Sector.OffsetBytes, write.Sector.Bytes);
            map = write.Next;
        }
        if (await membership.IsUnchangedAsync(host.View))
        {
            await new MemberRecordStore(term.Domain).CloseAsync(host.Id, host.View.Generation, fenced);
        }
        log.Info(
            $"{host} was confirmed dead: " +
            $"{(cleared.Count > 0 ? $"slots {string.Join(", ", cleared)} are free again" : "it had no active volumes")}"
            + (repaired > 0 ? $", {repaired} unreadable parts of its activation map rewritten" : ""));
        // R1: check the fence after the last write. Past the deadline, another SPM may already have read the old map.
        return term.Fence.MayWrite()
            ? new ConfirmDeadReply(host.Id, host.Name, cleared, repaired)
            : throw Refusal.Unknown(
                $"the activation map of {host} was written, but this host stopped being SPM in the meantime. It is safe to retry.");
    }
}
