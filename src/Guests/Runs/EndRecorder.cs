namespace OvirtSpm.Guests.Runs;

/// <summary>Turns the end of a run on this host into what the guest's record wants afterwards.</summary>
sealed class EndRecorder(LiveHost host, DefinitionStore store, GuestFolder folder, Func<bool> isHostStopping)
{
    /// <summary>If this node still runs after that time, its host is not shutting down any more.</summary>
    static readonly TimeSpan ShutdownTime = TimeSpan.FromMinutes(10);

    /// <summary>QEMU's event precedes the hook's call, but takes another way to the node.</summary>
    static readonly TimeSpan EventWait = TimeSpan.FromSeconds(2), EventPoll = TimeSpan.FromMilliseconds(20);

    readonly OutsideData outside = new(folder);
    long? shutdownSeenAt;

    /// <summary>A guest has ended with this host, which must not start it again before it has booted.</summary>
    public bool HasSeenShutdown => shutdownSeenAt is { } at && host.Clock.GetElapsedTime(at) < ShutdownTime;

    /// <summary>What the hook has noted. Without that, the node has seen the end first, or the start has failed.</summary>
    public async Task<RunEnd> ObserveAsync(Guid guest, string name, HostRun run)
    {
        if (RunEnd.Read(folder, guest, run) is not { } end)
        {
            var reason = folder.IsStarting(name) ? RunEnd.NotStarted : LibvirtLog.ReasonOfEnd(folder.Root, name);
            end = new(run.Id, run.Boot, reason, isHostStopping());
        }
        var (watch, began) = (host.Guests.At(LibvirtAddress.Of(guest)).Watch, host.Clock.GetTimestamp());
        while (end.MayBeReboot && watch?.State is { ShutdownReason: null, Connected: true } && host.Clock.GetElapsedTime(began) < EventWait)
        {
            await host.PauseAsync(EventPoll);
        }
        return end.WithQemusReason(watch?.State.ShutdownReason);
    }

    /// <summary>Whether the record lacks the end, or its reason, which a libvirt that was down logs only on its return.</summary>
    public bool IsMissingFrom(GuestRecord? record, RunEnd end)
    {
        // H30: after a migration, the record belongs to the other host.
        if (record is not { IsMoving: false } || (record.Run, record.Host) != (end.Run, host.Membership.Identity.Name))
        {
            return false;
        }
        return end.Reason != RunEnd.Migrated && (record.IsRunning || record.Down == DownCause.Unknown && end.Reason is not null);
    }

    /// <inheritdoc cref="GuestRecord.Outside"/>
    public string? OutsideOf(RegisteredGuest running) => outside.OfRunning(running);

    /// <param name="end">Null for a stop that a node of version 1.4.0 has noted.</param>
    public GuestRecord Close(RegisteredGuest guest, GuestRecord record, RunEnd? end)
    {
        record = record with { IsRunning = false, RunDisks = null };
        if (end is { IsHostStopping: true } && end.Boot == host.Membership.Identity.BootId)
        {
            shutdownSeenAt = host.Clock.GetTimestamp();
        }
        // H28: another manager decides what should run.
        var down = record.IsStopWanted || folder.Manager is not null ? null : end?.DownCauseOf(RestartMark.IsIn(record));
        record = record with { Memory = SavedMemory.AfterRun(folder, guest.Name, end) };
        // A user who stops a guest gives up a drive that only the running guest has.
        return record with { Down = down, Outside = outside.OfStopped(guest) ?? (down is null ? null : record.Outside) };
    }

    /// <summary>Call this once the record has the end.</summary>
    public void Conclude(RegisteredGuest guest, HostRun run, RunEnd? end)
    {
        // The hook may have added the reason in the meantime.
        if (RunEnd.Read(folder, guest.Uuid, run) == end)
        {
            RunEnd.Delete(folder, guest.Uuid);
        }
        if (guest.Record is not { IsRunning: false } record || record.Run != run.Id)
        {
            return;
        }
        var isCrash = end is { IsHostStopping: false } && end.IsCrash();
        if (isCrash || record.Down is DownCause.Rebooted or DownCause.Unknown)
        {
            var cause = record.Down == DownCause.Rebooted ? "with a reboot" : "for an unknown reason";
            var text = isCrash ? $"the QEMU of guest '{guest.Name}' has crashed on '{record.Host}'"
                : $"guest '{guest.Name}' has ended its run on '{record.Host}' {cause}";
            host.Log.Warn(text);
            var kind = isCrash ? EventKind.GuestCrashed : EventKind.GuestState;
            host.Node().History.Note(PoolEvent.Of(kind, text) with { Guest = guest.Name });
        }
        if (record.Down is not null)
        {
            store.TellSpm(guest);
        }
    }
}
