using OvirtSpm.Node.Offline;

namespace OvirtSpm.Storage.Block.Offline;

/// <summary>Restores saved metadata to a domain that no host is using, acting as its SPM (R20).</summary>
/// <remarks>
/// A restore can move or remove volumes, so a host with an active volume could write to another volume's extents. No other host id may
/// therefore be held, and no activation map may list a volume; both are checked again under the SPM lease. The restored text starts an
/// epoch without a journal, and the next SPM resolves open operations from the volumes' actual state.
/// </remarks>
static class OfflineRestore
{
    const string What = "nothing was restored";

    /// <param name="kept">The saved metadata. It must describe the volume group that is on the LUN.</param>
    /// <param name="acceptsLoss">Restore the metadata even if disks lose data.</param>
    /// <returns>The metadata that is current after the restore.</returns>
    /// <exception cref="Refusal">The domain is in use, the text does not match this LUN, or disks would lose data.</exception>
    public static async Task<VolumeGroup> RunAsync(
        ILun lun, OfflinePorts ports, VolumeGroup kept, bool acceptsLoss, bool wait, CancellationToken stop)
    {
        var read = await lun.ReadGroupAsync();
        if (read.Group is { } found && found.Uuid != kept.Uuid)
        {
            throw Refusal.Conflict($"{lun.Path}: {What}: the LUN contains volume group {found.Name} ({found.Uuid}), "
                + $"but the file describes {kept.Name} ({kept.Uuid}).");
        }
        // If no copy is readable, the saved text locates the leases. The records found there must belong to this domain.
        var domain = await PoolDomain.OpenAsync(lun, read.Group ?? kept, isLost: read.Group is null);
        if (domain.MovedSince(kept) is not null)
        {
            // R23: the restore must not move the leases that protect it.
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

    /// <summary>
    /// Selects the text to restore. Runs under the SPM lease, so that no volume grows between the comparison and the commit.
    /// </summary>
    static async Task<VolumeGroup> ChooseAsync(PoolDomain domain, VolumeGroup kept, bool acceptsLoss, OfflinePorts ports)
    {
        var read = await domain.Lun.ReadGroupAsync();
        var newest = read.Group ?? await RestoreLosses.FindInJournalAsync(domain, read);
        // The journal does not record what stock lvm2 or an earlier restore has changed, so the images and slots must agree with it.
        if (read.Group is null && newest is not null
            && (newest.Version < kept.Version || await RestoreLosses.FindAsync(domain, newest, isLastCommit: true) is not []))
        {
            newest = null;
        }
        var changes = newest is not null ? await RestoreLosses.CompareAsync(domain, kept, newest)
            : (await RestoreLosses.FindAsync(domain, kept)).ConvertAll(loss => new RestoreChange(loss, IsLoss: true));
        var named = string.Join("; ", changes.OrderByDescending(change => change.IsLoss).Select(change => change.Text));
        var hasLoss = changes.Exists(change => change.IsLoss);
        if (!hasLoss || acceptsLoss)
        {
            if (changes.Count > 0)
            {
                ports.Report($"warning: these disks {(hasLoss ? "lose data or change" : "change")}: {named}");
            }
            return kept;
        }
        if (read.Group is null && newest is not null && domain.MovedSince(newest) is null)
        {
            ports.Report($"the file is outdated: {named}. Restoring {newest.Version} instead, which the journal locates on the LUN");
            return newest;
        }
        throw Refusal.Conflict($"{domain.Path}: {What}, because disks would lose data or change: {named}. "
            + $"Use a newer file, or {(read.Group is null ? "" : "export these disks and ")}add --accept-data-loss.");
    }
}
