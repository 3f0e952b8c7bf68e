namespace OvirtSpm.Guests.Definitions;

/// <summary>H34: keeps the definition on a guest's own host in step with the pool's, and removes those on other hosts.</summary>
/// <param name="receivesGuests">H24: without <c>restartGuests</c>, only a user's command replaces a definition.</param>
sealed class LocalTidying(
    LiveHost host, DefinitionStore store, LocalDefinitions local, Registration registration, GuestAutostart autostart, GuestFolder folder,
    bool receivesGuests)
{
    static readonly TimeSpan LeftoverStays = TimeSpan.FromMinutes(1);

    /// <summary>A command or a tool may make several changes in a row.</summary>
    static readonly TimeSpan EditRests = TimeSpan.FromSeconds(4);

    /// <summary>Since when a guest's file and record are unchanged, and whether they have been handled.</summary>
    readonly Dictionary<Guid, (DateTime Written, (string?, Guid, string) Record, long Since, bool IsHandled)> states = [];

    /// <summary>Call this every few seconds.</summary>
    public async Task StepAsync(RegisteredGuest guest)
    {
        var file = folder.DefinitionOf(guest.Name);
        // A migration without --persistent brings no definition.
        var runsHere = guest.Valid is { IsRunning: true, Host: var runner } && runner == Self && folder.HasProcess(guest.Name);
        if (!File.Exists(file) && !runsHere || !host.Membership.IsValid || !folder.HasLibvirt)
        {
            states.Remove(guest.Uuid);
            return;
        }
        await TryNoteDefinitionAsync(guest);
        var (written, state) = (File.GetLastWriteTimeUtc(file), states.GetValueOrDefault(guest.Uuid));
        var record = (guest.Valid.Host, guest.Valid.Run, guest.Valid.Revision);
        if ((state.Written, state.Record) != (written, record))
        {
            states[guest.Uuid] = (written, record, host.Clock.GetTimestamp(), false);
            return;
        }
        var isOwn = (guest.Valid.Host ?? Self) == Self;
        if (state.IsHandled || host.Clock.GetElapsedTime(state.Since) < (isOwn ? EditRests : LeftoverStays))
        {
            return;
        }
        var isHandled = isOwn ? await TrySaveEditsAsync(guest) && await TryDefineAsync(guest) : await TryRemoveLeftoverAsync(guest);
        states[guest.Uuid] = state with { IsHandled = isHandled };
    }

    /// <summary>Lets a clone or a start find this host's edits of a guest that has no host yet.</summary>
    public async Task TryNoteDefinitionAsync(RegisteredGuest guest)
    {
        try
        {
            if (host.Membership.IsValid && WithThisHost(guest) is not null)
            {
                await store.ChangeAsync(guest, WithThisHost);
            }
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // The next step tries again.
            DiagnosticLog.Tasks.Debug($"this host's definition of guest '{guest.Name}' is not noted in its record: {failed.Message}");
        }
    }

    /// <returns>What keeps a leftover definition; null if nothing does, or if it has edits, which are reported anyway.</returns>
    public string? WhyLeftoverStays(RegisteredGuest guest)
    {
        if (!states.ContainsKey(guest.Uuid) || (guest.Valid.Host ?? Self) == Self)
        {
            return null;
        }
        if (folder.HasManagedSave(guest.Name))
        {
            return $"it has saved memory here, which {Advice.DiscardSavedMemory(guest.Name)} discards";
        }
        return folder.HasLibvirtSnapshots(guest.Name) ? "libvirt has snapshots or checkpoints of it here" : null;
    }

    /// <returns>False if a later attempt may succeed.</returns>
    public async Task<bool> TrySaveEditsAsync(RegisteredGuest guest)
    {
        if (folder.Manager is not null || !await local.IsEditedAsync(guest) || await local.EditedAsync(guest) is not { } edited
            || !GuestExport.Fits(edited, guest.Definition))
        {
            return true;
        }
        try
        {
            // The guest may have been started on another host since the last scan.
            if (((await store.ReadAsync(guest.Volume)).Record?.Host ?? Self) != Self)
            {
                return true;
            }
            var saved = await registration.RegisterAsync(new DefinitionStep.Register($"{guest.Uuid}") { Direct = true });
            host.Log.Info($"the edits of guest '{guest.Name}' were saved as revision {saved.Revision}");
            return true;
        }
        catch (Refusal refused)
        {
            // The edits are still reported, and the advised command shows this cause.
            DiagnosticLog.Tasks.Debug($"the edits of guest '{guest.Name}' were not saved: {refused.Message}");
            return refused.Code is RefusalCode.Invalid or RefusalCode.Conflict or RefusalCode.Unsupported;
        }
    }

    string Self => host.Membership.Identity.Name;

    /// <summary>Gives libvirt the pool's definition if it has none, or an unedited copy of an earlier revision.</summary>
    /// <returns>False if a later attempt may succeed.</returns>
    async Task<bool> TryDefineAsync(RegisteredGuest guest)
    {
        if (folder.Manager is not null || File.Exists(folder.DefinitionOf(guest.Name)) && !(receivesGuests && local.IsOutdated(guest)))
        {
            return true;
        }
        try
        {
            // The guest may have moved, or got a newer revision, since the last scan.
            guest = await store.ReadAsync(guest.Volume);
            if (guest.Record is { IsMoving: false, Outside: null } record && (record.Host ?? Self) == Self
                && (await local.FindAsync(guest) is null || local.IsOutdated(guest) && await local.IsPlainCopyAsync(guest)))
            {
                await local.DefineAsync(guest, new GuestNotes());
            }
            return true;
        }
        catch (Refusal refused)
        {
            // Health reports what keeps the guest from being defined here.
            DiagnosticLog.Tasks.Debug($"guest '{guest.Name}' was not defined: {refused.Message}");
            return refused.Code is RefusalCode.Invalid or RefusalCode.Conflict or RefusalCode.Unsupported;
        }
    }

    GuestRecord? WithThisHost(RegisteredGuest guest)
    {
        if (guest.Record is not { Host: null, IsMoving: false } record || record.DefinedOn?.Contains(Self) == true)
        {
            return null;
        }
        return record with { DefinedOn = [.. record.DefinedOn ?? [], Self] };
    }

    async Task<bool> TryRemoveLeftoverAsync(RegisteredGuest guest)
    {
        if (folder.HasProcess(guest.Name) || WhyLeftoverStays(guest) is not null || !autostart.HasStoredFlag(guest))
        {
            return false;
        }
        if (folder.Manager is not null || !await local.IsPlainCopyAsync(guest))
        {
            return true;
        }
        var now = await store.ReadAsync(guest.Volume);
        if (now.Record is not { IsMoving: false } record || (record.Host ?? Self) == Self || folder.HasProcess(guest.Name)
            || File.GetLastWriteTimeUtc(folder.DefinitionOf(guest.Name)) != states[guest.Uuid].Written)
        {
            return false;
        }
        await folder.Libvirt.UndefineAsync(guest.Uuid);
        host.Log.Info($"the leftover definition of guest '{guest.Name}' was removed, because its host is '{record.Host}'");
        return true;
    }
}
