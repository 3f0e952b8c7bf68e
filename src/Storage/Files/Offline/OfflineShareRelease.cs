namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Returns a file domain to oVirt by removing the ovirt-spm files.</summary>
/// <remarks>
/// A normal SPM term first recovers any open operations. Once none is open and the domain is unused, one rename removes the settings file,
/// which commits the release. Repeating the command cleans up after a crash past that point.
/// </remarks>
/// <param name="open">Opens the domain's directory. Each phase opens its own instance, and releases its locks by closing it.</param>
/// <param name="last">Called after all files are closed, to remove <c>spm.d</c> and truncate the given lease files.</param>
sealed class OfflineShareRelease(Func<IShare> open, Action<IReadOnlyList<string>> last, OfflinePorts ports)
{
    const string What = "cannot release the domain";

    /// <summary>Runs under the SPM lease, and refuses the release by throwing.</summary>
    public Func<Task> Check { get; init; } = () => Task.CompletedTask;

    /// <returns>False if the domain had no ovirt-spm files.</returns>
    /// <exception cref="Refusal">The domain is in use, or an operation remains open.</exception>
    public async Task<bool> RunAsync(bool wait, CancellationToken stop)
    {
        ulong epoch;
        IReadOnlyList<string> empty = [];
        using (var share = open())
        {
            var storage = await FileStorage.OpenAsync(share);
            if (storage.Settings is { } settings)
            {
                empty = OfflineShareAdoption.EmptyBefore(settings);
                epoch = await AsSpmAsync(wait, stop);
            }
            else if (await HasSpmFilesAsync(share))
            {
                epoch = await TidyAsync(storage, wait, stop);
            }
            else
            {
                return false;
            }
        }
        using (var share = open())
        {
            await share.RemoveAsync(DomainFiles.Staging(epoch));
        }
        last(empty);
        return true;
    }

    /// <summary>Whether the domain is adopted, or has files from an interrupted adoption or release.</summary>
    public static async Task<bool> HasSpmFilesAsync(IShare share)
    {
        foreach (var file in (string[])[DomainFiles.Settings, DomainFiles.Spm, DomainFiles.StagingRoot])
        {
            if (await share.StatAsync(file) is not null)
            {
                return true;
            }
        }
        return false;
    }

    async Task<ulong> AsSpmAsync(bool wait, CancellationToken stop)
    {
        using (var before = await FileDomain.OpenAsync(open()))
        {
            await new ShareUse(before.Storage, before, ports.BootClock).RefuseWhenUsedAsync(What, wait, stop);
        }
        await using (await OfflineShare.LeadAsync(open(), ports, wait, stop))
        {
            // The takeover itself recovers the open operations.
        }
        using var domain = await FileDomain.OpenAsync(open());
        var use = new ShareUse(domain.Storage, domain, ports.BootClock);
        await use.RefuseWhenUsedAsync(What, wait, stop);
        await using var spm = await OfflineSpm.JoinAsync(domain, ports, stop);
        return await spm.LeadAsync<ulong>(wait, async fence =>
        {
            await use.RefuseNewcomersAsync(What, spm.Membership.Identity.HostId);
            if ((await JournalView.ReadAsync(domain, null)).Open is [var operation, ..])
            {
                throw Refusal.Conflict($"{domain.Path}: {What}: the operation '{operation.Kind}' on volume {operation.Volume} is not "
                    + "complete. 'spm journal show' lists it; start a node to complete it.");
            }
            var volumes = await domain.Storage.VolumesAsync();
            LiveMarks.RefuseAny(volumes.All, $"{domain.Path}: {What}");
            if (await FileStorage.SettingsAsync(domain.Share) is { } now && now.Pool.Epoch >= fence.Epoch)
            {
                return new Led<ulong>.EpochNotAbove(now.Pool.Epoch); // R22: the epoch must exceed the stored one
            }
            await Check();
            foreach (var volume in volumes.All)
            {
                // libvirt does not restore the owner of a backing file, and we write-protect snapshots.
                await domain.Share.RestoreAccessAsync(volumes.File(volume.Uuid)!.Path);
            }
            var createdLeases = domain.Storage.Settings!.Others.Contains(OfflineShareAdoption.NoExternalLeases);
            return new Led<ulong>.Done(await HandBackAsync(domain.Share, fence, createdLeases ? [DomainFiles.ExternalLeases] : []));
        }, stop);
    }

    /// <summary>Removes the files of an interrupted adoption or release. The domain belongs to oVirt, which may be using it.</summary>
    async Task<ulong> TidyAsync(FileStorage storage, bool wait, CancellationToken stop)
    {
        var options = new AdoptionOptions(Wait: wait);
        using var leases = await ShareLeases.PrepareAsync(storage, new LeaseTiming(TimeSpan.FromSeconds(options.IoTimeoutSeconds), TimeSpan.FromSeconds(options.WatchdogTimeoutSeconds)), ports.WallClock, What);
        var tenure = await OvirtDomainLease.TakeAsync(leases, ports, options, What, stop);
        try
        {
            return await HandBackAsync(storage.Share, tenure.Fence);
        }
        finally
        {
            await tenure.LeaveAsync();
        }
    }

    static async Task<ulong> HandBackAsync(IShare share, PoolFence fence, params string[] alsoOurs)
    {
        using var entry = fence.Enter();
        var staging = new OfflineStaging(share, fence, What);
        await staging.OpenAsync();
        // Remove the settings first, because no node opens a domain without them.
        foreach (var file in (string[])[DomainFiles.Settings, DomainFiles.Spm, DomainFiles.Uses, DomainFiles.Reserve, .. alsoOurs])
        {
            if (await share.StatAsync(file) is not null)
            {
                await staging.MoveAsync(file, staging.At(Path.GetFileName(file)));
            }
        }
        staging.Confirm();
        return fence.Epoch;
    }
}
