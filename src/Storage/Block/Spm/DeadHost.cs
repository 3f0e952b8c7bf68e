using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R11: somebody says that a machine is dead; what its activation map names is then free again.</summary>
/// <remarks>
/// That its lease stopped proves that its node ended, not that its machine did: QEMU may still have writes on their way to extents that
/// would be given to another volume. Only a person (or proven fencing) knows that, so the host's name is asked for and the deed is logged.
/// A node of that name that comes back after all looks at its map once it has joined, and serves nothing that is not marked any more.
/// </remarks>
sealed class DeadHost(SpmTerm term, Membership membership, ILogger log)
{
    /// <param name="hosts">All that the person may mean.</param>
    public async Task<ConfirmDeadReply> ConfirmAsync(IReadOnlyList<KnownHost> hosts, string name)
    {
        term.Fence.RefuseInterim();
        await term.Fence.RequireTermAsync();
        var host = DeadHostCheck.Only(hosts);
        if (host.IsUnused && (await ReadMapAsync(host)).IsIdle)
        {
            throw Refusal.NotFound($"host id {host.Id} was never used in this pool, so it blocks nothing. 'spm host list' shows the hosts.");
        }
        new DeadHostCheck(membership).Check(host, name);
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
        // A host id that was never used is asked about for its map alone: one that cannot be read counts as everything in use.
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
            // Read directly before the write: it may have come back since the table was filled, and its entries are then its own.
            if (!await membership.IsStillAsync(host.View))
            {
                throw Refusal.Conflict($"{host} has rejoined. No further changes were made; deactivate its volumes on that host.");
            }
            repaired += sector is null ? 1 : 0;
            var write = map.Clear(part, membership.Identity.MapOwner, membership.Generation);
            await fenced.WriteAsync(write.Sector.OffsetBytes, write.Sector.Bytes);
            map = write.Next;
        }
        if (await membership.IsStillAsync(host.View))
        {
            await new MemberRecordStore(term.Domain).CloseAsync(host.Id, host.View.Generation, fenced);
        }
        log.Say(
            $"{host} was confirmed dead: " +
            $"{(cleared.Count > 0 ? $"slots {string.Join(", ", cleared)} are free again" : "it had no active volumes")}"
            + (repaired > 0 ? $", {repaired} unreadable parts of its activation map rewritten" : ""));
        // R1: read after the last write returned; after the deadline another SPM may have read the old map.
        return term.Fence.MayWrite()
            ? new ConfirmDeadReply(host.Id, host.Name, cleared, repaired)
            : throw Refusal.Unknown(
                $"the activation map of {host} was written, but this host stopped being SPM in the meantime. It is safe to retry.");
    }
}
