namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Removes a domain on files. Refused while a host or a program uses it.</summary>
/// <remarks>
/// The settings go first, into the folder of this epoch (F1): a command that was frozen before that finds this folder gone and ends, and behind it no
/// node opens the domain any more. Then one rename takes the whole domain away, and what has another name by then is deleted.
/// </remarks>
/// <param name="open">The domain's directory.</param>
/// <param name="parent">The directory that has it.</param>
sealed class OfflineShareRemoval(Func<IShare> open, IShare parent, OfflinePorts ports)
{
    const string What = "cannot remove the domain";

    /// <param name="folder">The domain's name in the directory above it.</param>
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

    /// <summary>What a removal that was interrupted left of a domain that is gone.</summary>
    /// <returns>False: nothing.</returns>
    public static async Task<bool> FinishAsync(IShare parent, string folder)
    {
        if (!Guid.TryParseExact(folder, "D", out var domain) || await parent.LookAsync(folder) is not null || await parent.LookAsync(GoneName(domain)) is null)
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
        await parent.RemoveAsync(gone); // of a removal that was interrupted
        await using var spm = await OfflineSpm.JoinAsync(domain, ports, stop);
        await spm.LeadAsync<bool>(wait, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            using var entry = fence.Enter();
            var workshop = new OfflineWorkshop(domain.Share, fence, What);
            await workshop.OpenAsync();
            await workshop.MoveAsync(DomainFiles.Settings, workshop.At(PoolSettings.FileName));
            try
            {
                return await parent.MoveAsync(folder, gone) == MoveOutcome.Done ? new Led<bool>.Done(true)
                    : throw Refusal.Conflict($"{domain.Path}: {What}: another program moved or removed it meanwhile.");
            }
            catch (Exception failed) when (failed is IOException or Refusal)
            {
                // Where a file system is mounted on the domain's own directory, that cannot be renamed.
                await workshop.MoveAsync(workshop.At(PoolSettings.FileName), DomainFiles.Settings);
                throw;
            }
        }, stop);
    }
}
