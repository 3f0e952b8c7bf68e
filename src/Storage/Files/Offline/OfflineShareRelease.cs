namespace OvirtSpm.Storage.Files.Offline;

/// <summary>Gives a domain on files back to oVirt: our files go, everything else stays as it is.</summary>
/// <remarks>
/// First as any SPM, so that what a former one left open comes to its end. Then, with nothing open and nobody in the domain, the settings go by one
/// rename: from there on it is oVirt's. What a crash behind that leaves, the same command removes.
/// </remarks>
/// <param name="open">The domain's directory, opened anew: each part holds its own locks and gives them back.</param>
/// <param name="last">When nothing of the domain is open any more: removes the empty folder of ours, and empties the files that were empty.</param>
sealed class OfflineShareRelease(Func<IShare> open, Action<IReadOnlyList<string>> last, OfflinePorts ports)
{
    const string What = "cannot release the domain";

    /// <returns>False: nothing of ours was there.</returns>
    /// <exception cref="Refusal">Somebody uses the domain, or an operation stays open.</exception>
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
            else if (await HasOursAsync(share))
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
            await share.RemoveAsync(DomainFiles.Workshop(epoch));
        }
        last(empty);
        return true;
    }

    /// <summary>The domain is adopted, or a command was interrupted that adopted or released it.</summary>
    public static async Task<bool> HasOursAsync(IShare share)
    {
        foreach (var file in (string[])[DomainFiles.Settings, DomainFiles.Spm, DomainFiles.Workshops])
        {
            if (await share.LookAsync(file) is not null)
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
            // It has brought to its end what was open.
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
            LiveMarks.RefuseAny((await domain.Storage.VolumesAsync()).All, $"{domain.Path}: {What}");
            if (await FileStorage.SettingsAsync(domain.Share) is { } now && now.Pool.Epoch >= fence.Epoch)
            {
                return new Led<ulong>.EpochNotAbove(now.Pool.Epoch); // R22
            }
            return new Led<ulong>.Done(await HandBackAsync(domain.Share, fence));
        }, stop);
    }

    /// <summary>What an adoption or a release left that was interrupted. Its domain is oVirt's, and may be in use there.</summary>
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

    static async Task<ulong> HandBackAsync(IShare share, PoolFence fence)
    {
        using var entry = fence.Enter();
        var workshop = new OfflineWorkshop(share, fence, What);
        await workshop.OpenAsync();
        // The settings first: without them no node opens the domain.
        foreach (var file in (string[])[DomainFiles.Settings, DomainFiles.Spm, DomainFiles.Uses, DomainFiles.Reserve])
        {
            if (await share.LookAsync(file) is not null)
            {
                await workshop.MoveAsync(file, workshop.At(Path.GetFileName(file)));
            }
        }
        workshop.Confirm();
        return fence.Epoch;
    }
}
