using OvirtSpm.Node.Offline;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Makes a kept text current again, as the SPM of a domain that nobody uses (R20).</summary>
/// <remarks>
/// Volumes may lie elsewhere afterwards, or be gone: whoever had one active would write into other volumes' extents. So no host may
/// hold a host id but this verb, and no map may name a volume, looked at again once the SPM lease is held. The restored text begins an epoch
/// without a journal; the next SPM judges open operations from the volumes as they are.
/// </remarks>
static class OfflineRestore
{
    const string What = "nothing was restored";

    /// <param name="kept">The text; its group has to be the one on the LUN.</param>
    /// <param name="acceptsLoss">Restores it even if disks lose data.</param>
    /// <returns>What is current now.</returns>
    /// <exception cref="Refusal">Somebody is alive, or the text does not fit this LUN.</exception>
    public static async Task<VolumeGroup> RunAsync(
        ILun lun, OfflinePorts ports, VolumeGroup kept, bool acceptsLoss, bool wait, CancellationToken stop)
    {
        var read = await lun.ReadGroupAsync();
        if (read.Group is { } found && found.Uuid != kept.Uuid)
        {
            throw Refusal.Conflict($"{lun.Path}: {What}: the LUN contains volume group {found.Name} ({found.Uuid}), "
                + $"but the file describes {kept.Name} ({kept.Uuid}).");
        }
        // Where no copy can be read any more, the file says where the leases lie. What stands there has to be leases of this domain.
        var domain = await PoolDomain.OpenAsync(lun, read.Group ?? kept, isLost: read.Group is null);
        if (domain.MovedSince(kept) is not null)
        {
            // R23: the leases under which this is written would be elsewhere afterwards.
            throw Refusal.Conflict($"{lun.Path}: {What}: the location of a special volume differs between the file and the LUN.");
        }
        var use = new DomainUse(domain, ports.BootClock);
        await use.RefuseWhenUsedAsync(What, wait, stop);
        await using var spm = await OfflineSpm.JoinAsync(domain, ports, stop);
        return await spm.LeadAsync<VolumeGroup>(wait, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            var text = await ChooseAsync(domain, kept, acceptsLoss, ports);
            using var entry = fence.Enter();
            return await MetadataStore.RestoreAsync(
                [lun.Metadata], text, fence, ports.WallClock, spm.Membership.Identity.Name, othersElsewhere: true) switch
            {
                TakeOverOutcome.TakenOver taken => new Led<VolumeGroup>.Done(taken.Group),
                TakeOverOutcome.EpochNotAbove not => new Led<VolumeGroup>.EpochNotAbove(not.EpochOnDisk),
                TakeOverOutcome.Unknown unknown => throw Refusal.Unknown(
                    $"{lun.Path}: it is not known whether the file was restored: {unknown.Reason}. Check with 'spm metadata check', "
                        + "and try again."),
                var other => throw Refusal.Conflict($"{lun.Path}: {What}: {other}."),
            };
        }, stop);
    }

    /// <summary>Under the SPM lease, so that no volume grows between the comparison and the commit.</summary>
    static async Task<VolumeGroup> ChooseAsync(PoolDomain domain, VolumeGroup kept, bool acceptsLoss, OfflinePorts ports)
    {
        var read = await domain.Lun.ReadGroupAsync();
        var newest = read.Group ?? await RestoreLosses.FindInJournalAsync(domain, read);
        // The journal does not record what stock lvm2 or an earlier restore has changed, so the images and slots must agree with it.
        if (read.Group is null && newest is not null
            && (newest.Version < kept.Version || await RestoreLosses.FindAsync(domain, newest, null) is not []))
        {
            newest = null;
        }
        if (await RestoreLosses.FindAsync(domain, kept, newest) is not [_, ..] losses)
        {
            return kept;
        }
        var named = string.Join("; ", losses);
        if (acceptsLoss)
        {
            ports.Say($"warning: these disks lose data: {named}");
            return kept;
        }
        if (read.Group is null && newest is not null && domain.MovedSince(newest) is null)
        {
            ports.Say($"the file is outdated: {named}. Restoring {newest.Version} instead, which the journal locates on the LUN");
            return newest;
        }
        throw Refusal.Conflict($"{domain.Path}: {What}, because disks would lose data: {named}. "
            + $"Use a newer file, or {(read.Group is null ? "" : "export these disks and ")}add --accept-data-loss.");
    }
}
