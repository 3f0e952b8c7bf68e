namespace OvirtSpm.Guests.Migrations;

/// <summary>G13: once the tunnel has closed, resumes or destroys the source's copy of a guest, and removes its note.</summary>
sealed class SourceSettling(MigrationHost host, MigrationNote note)
{
    const string Stale = "the destination may have written to its disks";

    readonly TunnelRequest migration = note.Migration;
    readonly IMigratingGuest libvirt = host.Libvirt(note.Migration.Guest);

    /// <summary>The guest runs on the destination.</summary>
    public bool HasLeft { get; private set; }

    public bool WasKilled => note.WasKilled;

    /// <summary>
    /// libvirt resumes a guest when it loses its connection. Files are protected by the locks of the destination's QEMU, but only while
    /// that host is alive.
    /// </summary>
    public async Task BeforeCutAsync()
    {
        if (note.HasFiles && migration.Runs && host.HasQemu(migration) && await libvirt.MeasureAsync() is { MayBeComplete: true }
            && await host.IsGoneAsync(await host.UrlOfPeerAsync(note)))
        {
            Kill();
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
        if (step == SourceStep.AskDestination)
        {
            var (outcome, isGone) = await AskAsync();
            step = SourceFacts.DecideBy(outcome, isGone);
        }
        switch (step)
        {
            case SourceStep.Abort:
                await libvirt.TryAbortAsync();
                break;
            case SourceStep.Resume:
                await libvirt.TryResumeAsync();
                break;
            case SourceStep.Kill:
                Kill();
                break;
        }
        return step == SourceStep.Keep;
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

    void Kill()
    {
        note = (note with { WasKilled = true }).Write(host.Folder.Root);
        host.Kill(migration, Stale);
    }
}
