namespace OvirtSpm.Guests.Migrations;

/// <summary>G13: once the tunnel has closed, resumes or destroys the source's copy of a guest, and removes its note.</summary>
sealed class SourceSettling(MigrationHost host, MigrationNote note)
{
    const string Stale = "the destination may have written to its disks";

    static readonly TimeSpan ClaimTime = TimeSpan.FromSeconds(20);

    readonly TunnelRequest migration = note.Migration;
    readonly IMigratingGuest libvirt = host.Libvirt(note.Migration.Guest);
    long? haltedAt;

    /// <summary>Nothing has served the guest's disks over NBD for a while.</summary>
    public bool HasNodeRestarted { get; init; }

    /// <summary>The guest runs on the destination.</summary>
    public bool HasLeft { get; private set; }

    public bool WasKilled => note.WasKilled;

    /// <summary>libvirt's first message after the source's last write asks the destination to run the guest.</summary>
    public async Task BeforeSendAsync()
    {
        if (note.Files is [] || !migration.Runs)
        {
            return;
        }
        var copy = await libvirt.MeasureAsync();
        if (copy is { IsPaused: false } && note.FileTimes is not null)
        {
            note = (note with { FileTimes = null }).Write(host.Folder.Root);
        }
        else if (copy is null or { MayBeComplete: true } && note.FileTimes is null && host.HasQemu(migration))
        {
            note = (note with { FileTimes = await FileTimes.ReadAsync(note.Files) }).Write(host.Folder.Root);
        }
    }

    /// <summary>libvirt resumes a guest when it loses its connection, and a destination that has failed holds no lock.</summary>
    public async Task BeforeCutAsync()
    {
        if (note.FileTimes is not null && host.HasQemu(migration) && await libvirt.MeasureAsync() is { IsPaused: true }
            && await AskAboutHaltedAsync() == SourceStep.Kill)
        {
            Kill(Stale);
        }
    }

    public Task RunAsync() => host.SettleAsync(note, async () =>
    {
        note = note.IsCut ? note : (note with { IsCut = true }).Write(host.Folder.Root);
        var isSettled = host.HasQemu(migration) ? await TryKeepAsync() : await TryLetGoAsync();
        if (isSettled)
        {
            note.Delete(host.Folder.Root);
        }
        return isSettled;
    });

    async Task<bool> TryKeepAsync()
    {
        var state = await libvirt.LookAsync();
        var (uses, hasSilence) = await host.UsesAsync(migration.Guest);
        var step = new SourceFacts(note, state, uses, hasSilence).Decide();
        step = step == SourceStep.AskDestination ? await AskAboutHaltedAsync() : step;
        if (step is SourceStep.Resume or SourceStep.Keep && HasNodeRestarted && await libvirt.HasDroppedDiskAsync())
        {
            Kill("its QEMU has dropped a disk while this node was down");
            return false;
        }
        switch (step)
        {
            case SourceStep.Abort:
                await libvirt.TryAbortAsync();
                break;
            case SourceStep.Resume:
                AdmitToFiles();
                await libvirt.TryResumeAsync();
                break;
            case SourceStep.Kill:
                Kill(Stale);
                break;
        }
        return step == SourceStep.Keep;
    }

    async Task<SourceStep> AskAboutHaltedAsync()
    {
        haltedAt ??= host.Live.Clock.GetTimestamp();
        var (outcome, isGone) = await AskAsync();
        var hasWritten = note.FileTimes is { } before && FileTimes.MayDiffer(before, await FileTimes.ReadAsync(note.Files));
        return SourceFacts.DecideBy(outcome, isGone, isLate: host.Live.Clock.GetElapsedTime(haltedAt.Value) > ClaimTime, hasWritten);
    }

    /// <summary>On a file system that it does not know as shared, the destination's libvirt has given the files back to root.</summary>
    void AdmitToFiles()
    {
        foreach (var path in note.Files)
        {
            host.Live.QemuAccess.AdmitAgainToFile(path);
        }
    }

    /// <summary>The guest has migrated, was stopped, or was destroyed here.</summary>
    async Task<bool> TryLetGoAsync()
    {
        var (outcome, isGone) = await AskAsync();
        HasLeft = outcome is { HasCopy: true };
        // libvirt may not have noticed the end of the QEMU yet.
        if (outcome is null && !isGone || host.Folder.HasProcess(migration.Name))
        {
            return false;
        }
        if (HasLeft && note.WasDefined && host.IsDefined(migration))
        {
            await host.Live.Libvirt.UndefineAsync(migration.Guest);
        }
        if (!HasLeft && note.WasKilled)
        {
            if ((await host.UsesAsync(migration.Guest)).Uses is not [])
            {
                return false;
            }
            // The record takes this only if the destination has not become the guest's host in it.
            RunEnd.NoteCrash(host.Folder, migration.Guest, host.Live.Membership.Identity.BootId);
        }
        return true;
    }

    /// <returns>What the destination's node says. Without an answer, whether its host is gone.</returns>
    async Task<(TunnelOutcome? Outcome, bool IsGone)> AskAsync()
    {
        var url = await host.UrlOfPeerAsync(note);
        if (await host.IsGoneAsync(url))
        {
            return (null, true);
        }
        using var destination = new TunnelClient(host.Members!, url, caller: null);
        return (await Refusal.OrNullAsync(() => destination.ConcludeAsync(migration.Id)), false);
    }

    void Kill(string why)
    {
        note = (note with { WasKilled = true }).Write(host.Folder.Root);
        host.Kill(migration, why);
    }
}
