namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Removes a file domain, unless a host or a program is using it.</summary>
/// <remarks>
/// The settings file is first moved into this epoch's staging directory (F1). That fails for a command that has stalled and been
/// superseded, and afterwards no node can open the domain. The domain's directory is then renamed and deleted.
/// </remarks>
/// <param name="open">Opens the domain's directory.</param>
/// <param name="parent">The directory that contains the domain.</param>
sealed class OfflineShareRemoval(Func<IShare> open, IShare parent, OfflinePorts ports)
{
    const string What = "cannot remove the domain";

    /// <param name="folder">The name of the domain's directory in its parent.</param>
    public async Task RunAsync(string folder, bool yes, bool wait, CancellationToken stop)
    {
        var domain = await FileDomain.OpenAsync(open());
        var (place, gone) = (domain.Path, GoneName(domain.Uuid));
        try
        {
            if (!yes)
            {
                throw Refusal.Conflict($"{place}: domain {domain.Uuid} with {(await domain.Storage.VolumesAsync()).Count} volumes would be lost. Add --yes to remove it.");
            }
            await RemoveAsync(domain, folder, gone, wait, stop);
        }
        finally
        {
            domain.Dispose();
        }
        await parent.RemoveAsync(gone);
    }

    /// <summary>Deletes the renamed directory that an interrupted removal has left.</summary>
    /// <returns>False if there was nothing to delete.</returns>
    public static async Task<bool> FinishAsync(IShare parent, string folder)
    {
        if (!Guid.TryParseExact(folder, "D", out var domain) || await parent.StatAsync(folder) is not null
            || await parent.StatAsync(GoneName(domain)) is null)
        {
            return false;
        }
        await parent.RemoveAsync(GoneName(domain));
        return true;
    }

    static string GoneName(Guid domain) => $".spm-removed-{domain}";

    async Task RemoveAsync(FileDomain domain, string folder, string gone, bool wait, CancellationToken stop)
    {
        var use = new ShareUse(domain.Storage, domain, ports.BootClock);
        await use.RefuseWhenUsedAsync(What, wait, stop);
        await parent.RemoveAsync(gone); // left by an interrupted removal
        await using var spm = await OfflineSpm.JoinAsync(domain, ports, stop);
        await spm.LeadAsync<bool>(wait, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            using var entry = fence.Enter();
            var staging = new OfflineStaging(domain.Share, fence, What);
            await staging.OpenAsync();
            await staging.MoveAsync(DomainFiles.Settings, staging.At(PoolSettings.FileName));
            try
            {
                return await parent.MoveAsync(folder, gone) == MoveOutcome.Done ? new Led<bool>.Done(true)
                    : throw Refusal.Conflict($"{domain.Path}: {What}: another program moved or removed it meanwhile.");
            }
            catch (Exception failed) when (failed is IOException or Refusal)
            {
                // Restore the settings. The rename fails, for example, if the domain's directory is a mount point.
                await staging.MoveAsync(staging.At(PoolSettings.FileName), DomainFiles.Settings);
                throw;
            }
        }, stop);
    }
}
