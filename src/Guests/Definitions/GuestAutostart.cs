namespace OvirtSpm.Guests.Definitions;

/// <summary>H26: keeps autostart in the guest's record, and libvirt's flag in step with it.</summary>
sealed class GuestAutostart(LiveHost host, DefinitionStore store, GuestRuns runs, LocalDefinitions local, GuestFolder folder)
{
    bool hasHandledBoot;

    string Self => host.Membership.Identity.Name;

    /// <summary>Refuses a start by libvirt's flag or libvirt-guests, if the guest has moved on or is not to run.</summary>
    public void RefuseAtBoot(RegisteredGuest guest)
    {
        if (guest.Record is not { } record)
        {
            return;
        }
        // Only a user can start a guest whose flag is so new that the node has yet to see it.
        if (HasStoredFlag(guest) && WhyNotAtBoot(guest, record) is { } why)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is not started at this host's boot, because {why}. To start it here, run "
                + $"'spm guest start {guest.Word}'.");
        }
    }

    /// <summary>Whether the record has the user's last change of libvirt's flag on this host.</summary>
    public bool HasStoredFlag(RegisteredGuest guest) => !folder.HasAutostart(guest.Name) || HadFlag(guest);

    /// <summary>Call this every few seconds.</summary>
    public async Task StepAsync()
    {
        if (!host.Membership.IsValid || !store.Seen.Any())
        {
            return;
        }
        var isInCharge = folder.Manager is null;
        if (!hasHandledBoot)
        {
            await HandleBootAsync(isInCharge);
            hasHandledBoot = true;
        }
        if (!isInCharge || !folder.HasLibvirt)
        {
            return;
        }
        Refusal? failure = null;
        var isFlagged = runs.Traces.FindAutostarts();
        foreach (var guest in store.Seen.Where(guest => guest.Record is { IsMoving: false }))
        {
            if (!isFlagged(guest) && !(guest.Record!.StartsAtBoot && guest.Record.Host == Self))
            {
                continue;
            }
            try
            {
                await FollowFlagAsync(guest);
            }
            catch (Refusal refused)
            {
                failure = Refusal.Unavailable($"the autostart of guest '{guest.Name}' cannot be updated: {refused.Message}");
            }
        }
        if (failure is not null)
        {
            throw failure;
        }
    }

    string? WhyNotAtBoot(RegisteredGuest guest, GuestRecord record)
    {
        if (record.Host is { } last && last != Self)
        {
            return $"it ran last on '{last}'";
        }
        if (record.IsStopWanted)
        {
            return "it was stopped with 'spm guest stop'";
        }
        // The flag is still set if the host was down when autostart was switched off.
        if (!record.StartsAtBoot && !record.IsWanted() && HadFlag(guest) && folder.HasAutostart(guest.Name))
        {
            return "its autostart was switched off";
        }
        var isExhausted = record.NeedsAttempt() && RestartMark.IsIn(record) && RestartAttempt.AreExhausted(record.Restarts);
        return isExhausted ? $"it has used up its {RestartAttempt.Limit} restarts" : null;
    }

    /// <summary>A host without the file has not had a registered guest in an earlier boot, or has just been upgraded.</summary>
    async Task HandleBootAsync(bool isInCharge)
    {
        var (file, boot) = ($".{host.Membership.ControlArea.Uuid}.boot", $"{host.Membership.Identity.BootId}");
        if (isInCharge && folder.Read(file) is { } last && last != boot)
        {
            var guests = await store.ReadAllAsync(await host.Volumes.ReadAsync(), skip: (_, _) => { });
            foreach (var guest in guests.Where(guest => guest.Record is { StartsAtBoot: true, IsMoving: false } own && own.Host == Self))
            {
                // This saves an end that the last boot has only noted.
                await runs.TendAsync(guest);
                if (await store.ChangeAsync(guest, WantAtBoot) is { Record.Down: not null } wanted)
                {
                    store.TellSpm(wanted);
                }
            }
        }
        folder.Write(file, boot);
    }

    GuestRecord? WantAtBoot(RegisteredGuest guest)
    {
        var record = guest.Valid;
        var isRestartedAnyway = record.Down == DownCause.Crashed && RestartMark.IsIn(record);
        if (record.IsRunning || record.IsStopWanted || record.Host != Self || isRestartedAnyway || runs.HasRunInThisBoot(guest.Uuid))
        {
            return null;
        }
        return record with { Down = folder.HasManagedSave(guest.Name) ? DownCause.Saved : DownCause.WithHost };
    }

    async Task FollowFlagAsync(RegisteredGuest guest)
    {
        var (hasFlag, hadFlag) = (folder.HasAutostart(guest.Name), HadFlag(guest));
        if (hasFlag == hadFlag && hasFlag == NeedsFlag(guest, hasFlag) || folder.HasNamesake(guest.Definition))
        {
            return;
        }
        guest = await store.ChangeAsync(guest, now =>
        {
            // A migration that moves the definition deletes the flag too, which is not the user's wish.
            var isCleared = hadFlag && !hasFlag && now.Valid.Host == Self && IsDefined(guest);
            return isCleared || hasFlag && !hadFlag ? now.Valid with { StartsAtBoot = hasFlag } : null;
        });
        NoteFlag(guest, hasFlag);
        if (NeedsFlag(guest, hasFlag) == hasFlag)
        {
            return;
        }
        if (!IsDefined(guest))
        {
            // libvirt has no flag for the transient domain that a migration has brought.
            await local.DefineAsync(guest, new GuestNotes());
        }
        await folder.Libvirt.SetAutostartAsync(guest.Uuid, !hasFlag);
        NoteFlag(guest, !hasFlag);
        // The guest's next start is not the one at boot.
        new BootStart(guest.Definition, folder.StartNotes).Cancel();
    }

    /// <summary>Another host may keep the flag that it has, because the hook refuses the start there.</summary>
    bool NeedsFlag(RegisteredGuest guest, bool hasFlag) => guest.Valid.StartsAtBoot
        && (hasFlag || guest.Valid.Host == Self && (IsDefined(guest) || folder.HasProcess(guest.Name)));

    bool IsDefined(RegisteredGuest guest) => File.Exists(folder.DefinitionOf(guest.Name));

    /// <summary>The note names the guest volume, so that a new registration finds the flag newly set.</summary>
    bool HadFlag(RegisteredGuest guest) => folder.Read($".{guest.Uuid}.autostart") == guest.Volume.Name;

    void NoteFlag(RegisteredGuest guest, bool hasFlag) => folder.Write($".{guest.Uuid}.autostart", hasFlag ? guest.Volume.Name : "");
}
