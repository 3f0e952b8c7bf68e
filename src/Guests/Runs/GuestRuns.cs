using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Runs;

/// <summary>H6: carries firmware state between the pool and the host that writes the guest's disks.</summary>
/// <remarks>The hook waits for these methods while libvirt locks the domain, so none of them calls libvirt.</remarks>
sealed class GuestRuns(
    AttachmentService disks, DefinitionStore store, DiskSources sources, RunDisks runDisks, GuestDoubles doubles, KeptGuests kept,
    EndRecorder ends, GuestFolder folder)
{
    readonly LiveHost host = disks.Host;
    readonly FormerRecords formerRecords = new(store, sources);
    readonly FirmwareChanges changes = new(disks.Host.Clock);

    Guid Boot => host.Membership.Identity.BootId;

    string Self => host.Membership.Identity.Name;

    public LocalTraces Traces { get; } = new(folder, disks.Host.Membership.Identity.BootId);

    public bool IsOpen(Guid guest) => Read(guest) is { Phase: not RunPhase.Ended };

    /// <summary>Whether the guest runs on this host, and saves its firmware state to this record.</summary>
    public bool RunsFrom(RegisteredGuest guest) =>
        folder.HasProcess(guest.Name) && Read(guest.Uuid) is { Phase: not RunPhase.Ended } run && run.Id == guest.Record?.Run;

    /// <summary>Whether this host has a QEMU of the guest from a run that another one has replaced.</summary>
    public bool RunsStale(RegisteredGuest guest) =>
        folder.HasProcess(guest.Name) && Read(guest.Uuid) is { Phase: RunPhase.Running } run && run.Id != guest.Record?.Run;

    public bool HasRunInThisBoot(Guid guest) => Read(guest)?.Boot == Boot;

    public bool IsDue(Guid guest) => changes.IsDue(guest);

    /// <summary>What this host's last start of the guest has reported.</summary>
    public GuestNotes NotesOf(Guid guest) => Read(guest)?.Notes ?? new();

    /// <summary>Starts a new run. The guest's disks must be attached, so that no other host can run it.</summary>
    public async Task<RegisteredGuest> BeginAsync(RegisteredGuest guest, DomainXml starting)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        // If this start is refused, its release must not save anything.
        Close(guest.Uuid);
        var (judged, files, notes) = (guest.Valid, FirmwareFiles.Of(starting, folder.Root), new GuestNotes());
        await doubles.RefuseAsync(guest);
        var attached = await runDisks.OfStartAsync(guest, starting);
        await RequireStartableAsync(guest, starting, attached);
        folder.RefuseSharedNvram(starting);
        var restart = RestartNote.Read(folder, guest.Uuid);
        using var withoutFencing = restart is null ? null : DiskClaims.Suspend();
        await runDisks.TakeAsync(judged, attached);
        FirmwareExchange? exchange = null;
        FormerRun? former = null;
        guest = await host.Volumes.Claims.RunAsync(() => store.ChangeAsync(guest, async now =>
        {
            await RequireStartableAsync(now, starting, attached);
            RunDisks.RequireSameRun(judged, now);
            restart?.RequireWanted(now);
            OutsideData.RefuseElsewhere(now, Self);
            former = FormerRun.Of(now.Valid);
            exchange = new(now.Valid, starting, files, Read(now.Uuid), kept, notes) { IsLastHost = IsLastHost(now) };
            if (exchange.ChangedParts is [var part, ..])
            {
                throw Refusal.Conflict($"this definition of guest '{now.Name}' has another {FirmwareState.OriginName(part)} than the "
                    + $"stored {FirmwareState.Title(part)}. Undo that edit, or confirm it with 'spm guest register {now.Word}'.");
            }
            WarnOfOpenRun(now, files, notes);
            return exchange.Run().Record with
            {
                Run = Guid.NewGuid(), Host = Self, IsRunning = true, RunDisks = attached, Down = null, IsStopWanted = false,
                Memory = null, AwaitsReturn = null, Home = Away(restart is null ? now.Valid.Home : now.Valid.Home ?? now.Valid.Host),
            };
        }));
        Open(guest, files, RunPhase.Running, exchange!, notes, former);
        return guest;
    }

    /// <summary>Joins the run of a migration's source. QEMU transfers the firmware state itself.</summary>
    public async Task<RegisteredGuest> ArriveAsync(RegisteredGuest guest, DomainXml arriving, GuestNotes notes)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        folder.RefuseSharedNvram(arriving);
        var files = FirmwareFiles.Of(arriving, folder.Root);
        var exchange = new FirmwareExchange(guest.Valid, arriving, files, Read(guest.Uuid), kept, notes);
        Open(guest, files, RunPhase.Arriving, exchange.KeepChangedFiles(), notes);
        return guest;
    }

    /// <summary>Stores a definition, and reconciles the firmware state. A guest that runs here without a run gets one.</summary>
    /// <param name="running">The portable XML with which the guest runs on this host, if libvirt knows it.</param>
    /// <param name="revise">Returns the record with the new definition.</param>
    public async Task<RegisteredGuest> RegisterAsync(
        RegisteredGuest guest, DomainXml portable, DomainXml? running, GuestNotes notes, Func<RegisteredGuest, Task<GuestRecord>> revise)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        var files = FirmwareFiles.Of(portable, folder.Root);
        var (exchange, adopts, isNew) = ((FirmwareExchange?)null, false, false);
        guest = await store.ChangeAsync(guest, async now =>
        {
            var (record, use, run) = (await revise(now), await sources.UseAsync(now.Uuid), Read(now.Uuid));
            var isFollowed = run is { Phase: not RunPhase.Ended } && run.Id == record.Run;
            isNew = now.Record is null;
            adopts = use is { Writes: true } && (isNew || use.Runs && !isFollowed);
            var ownsFiles = !folder.HasNamesake(portable);
            var isLastHost = ownsFiles && (isNew || adopts || IsLastHost(now));
            // The record as it was has the state and the origins that may have to be kept.
            var before = (now.Record ?? record) with { Origin = record.Origin };
            exchange = new FirmwareExchange(before, portable, files, run, kept, notes)
            {
                IsRegistering = true, IsLastHost = isLastHost, MayStore = isLastHost || ownsFiles && !record.IsRunning,
                MayWrite = ownsFiles && use is null && !folder.HasProcess(now.Name),
            }.Run();
            record = record with { Firmware = exchange.Record.Firmware, Origin = exchange.Record.Origin };
            return !isNew && !adopts ? record : record with
            {
                Run = Guid.NewGuid(), Host = Self, IsRunning = adopts, RunDisks = adopts ? RunDisks.Of(running ?? portable) : null,
                Down = null, IsStopWanted = false, Memory = null,
            };
        });
        if (adopts || isNew)
        {
            Open(guest, files, adopts ? RunPhase.Running : RunPhase.Ended, exchange!, new GuestNotes());
        }
        else
        {
            Remember(guest.Uuid, files, exchange!);
        }
        return guest;
    }

    /// <summary>Gives this host the firmware state of a guest that was rolled back, and makes it the guest's last host.</summary>
    public async Task<RegisteredGuest> ResetAsync(RegisteredGuest guest, GuestNotes notes)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        var (domain, run) = (guest.Definition, guest.Valid.Run);
        if (!folder.HasLibvirt || folder.HasNamesake(domain) || folder.FindNvramSharer(domain) is not null
            || AllowedHosts.WhyNot(guest, Self) is not null)
        {
            return guest;
        }
        var (files, exchange) = (FirmwareFiles.Of(domain, folder.Root), (FirmwareExchange?)null);
        guest = await store.ChangeAsync(guest, now =>
        {
            // Another host may have started the guest already.
            if (now.Valid.Run != run)
            {
                return null;
            }
            exchange = new FirmwareExchange(now.Valid, domain, files, Read(now.Uuid), kept, notes) { MayStore = false }.Run();
            return now.Valid with { Host = Self };
        });
        if (exchange is not null)
        {
            Open(guest, files, RunPhase.Ended, exchange, new GuestNotes());
        }
        return guest;
    }

    /// <summary>Gives this host's libvirt the firmware state of a guest that is about to be unregistered.</summary>
    /// <param name="defined">libvirt's definition, which must have the guest's UUID.</param>
    public async Task UnregisterAsync(RegisteredGuest guest, DomainXml defined, GuestNotes notes)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        if (folder.FindNvramSharer(defined) is { } other)
        {
            notes.Warnings.Add($"this host did not get the firmware state, because guest '{other}' has the same NVRAM file");
        }
        else if (!folder.HasProcess(defined.Name))
        {
            var files = FirmwareFiles.Of(defined, folder.Root);
            WarnOfOpenRun(guest, files, notes);
            var exchange = new FirmwareExchange(guest.Valid, defined, files, Read(guest.Uuid), kept, notes)
            {
                IsLastHost = IsLastHost(guest), MayStore = false,
            };
            Remember(guest.Uuid, files, exchange.Run());
        }
    }

    /// <summary>The pool's state, unless the guest's last run was on this host and has not been saved to its end.</summary>
    public FirmwareState StateOf(RegisteredGuest guest)
    {
        var stored = FirmwareState.Of(guest.Valid);
        if (!guest.Valid.IsRunning || !IsLastHost(guest) || Read(guest.Uuid) is not { } run)
        {
            return stored;
        }
        var found = run.Files.Read(flushes: true);
        return stored.With(run.PartsToSave(guest.Valid, found), found);
    }

    /// <summary>H10: changes the disks of the open run, if that is this host's.</summary>
    /// <exception cref="Refusal">No disk would remain.</exception>
    public Task<RegisteredGuest> ChangeDisksAsync(RegisteredGuest guest, Func<IReadOnlyList<Guid>, IEnumerable<Guid>> change) =>
        store.ChangeAsync(guest, async now =>
        {
            if (!now.Valid.IsRunning || Read(now.Uuid) is not { Phase: not RunPhase.Ended } run || run.Id != now.Valid.Run)
            {
                return null;
            }
            return change(await runDisks.OfAsync(now.Valid)).ToList() is [_, ..] next ? now.Valid with { RunDisks = next }
                : throw Refusal.Conflict($"the last disk of guest '{now.Name}' stays attached until the guest stops or gets another one.");
        });

    /// <summary>Records a stop locally, so that a save that fails now can be repeated after the disks are released.</summary>
    /// <param name="name">The name under which libvirt has run the guest.</param>
    public async Task NoteStopAsync(Guid guest, string name, DiskUseReply use)
    {
        using var held = await disks.List.LockAsync(guest);
        if (Read(guest) is not { Phase: RunPhase.Arriving or RunPhase.Running } run)
        {
            return;
        }
        var end = await ends.ObserveAsync(guest, name, run);
        run = run with { Former = end.Reason == RunEnd.NotStarted ? run.Former : null, HasUnsavedStop = false };
        // H30: the destination may claim the disks only after the source's QEMU has exited.
        var hasLeft = use.Leaves && end.Reason is RunEnd.Migrated or null;
        if (use.Writes && !hasLeft)
        {
            end.Write(folder, guest);
            Write(guest, run with { Phase = RunPhase.Stopping });
            return;
        }
        Write(guest, run with { Phase = RunPhase.Ended, HasState = run.HasState && use.Writes });
        RunEnd.Delete(folder, guest);
    }

    /// <summary>Saves a stop, an arrival, or changed files once two reads agree.</summary>
    public async Task TendAsync(RegisteredGuest guest)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        var run = Read(guest.Uuid);
        if (run is { Phase: RunPhase.Ended } && RunEnd.Read(folder, guest.Uuid, run) is { } noted)
        {
            guest = await store.ReadAsync(guest.Volume);
            noted.Write(folder, guest.Uuid);
            var phase = ends.IsMissingFrom(guest.Record, noted) ? RunPhase.Stopping : RunPhase.Ended;
            Write(guest.Uuid, run = run with { Phase = phase, Former = null, HasUnsavedStop = false });
            if (phase == RunPhase.Ended)
            {
                RunEnd.Delete(folder, guest.Uuid);
            }
        }
        if (run is { Phase: not RunPhase.Ended } && run.Id != guest.Record?.Run)
        {
            // The node of an outdated double must leave the run to the node that has its record.
            await doubles.RequireOneRecordAsync($"{guest.Uuid}");
        }
        if (run is { Phase: RunPhase.Stopping })
        {
            var end = RunEnd.Read(folder, guest.Uuid, run);
            guest = await SaveAsync(guest, run, run.HasState ? run.Files.Read(flushes: true) : null, end);
            Close(guest.Uuid);
            ends.Conclude(guest, run, end);
            return;
        }
        if (run is not { Phase: not RunPhase.Ended })
        {
            return;
        }
        var use = await sources.UseAsync(guest.Uuid);
        if (use is null && !folder.HasProcess(guest.Name))
        {
            Close(guest.Uuid);
        }
        if (use is not { Writes: true })
        {
            return;
        }
        // On a destination, QEMU writes the NVRAM only when it resumes the guest.
        if (run.Phase == RunPhase.Arriving && use.Runs)
        {
            Write(guest.Uuid, run = run with { Phase = RunPhase.Running, HasState = true });
        }
        var state = run.HasState ? changes.Find(guest, run.Files) : null;
        var isCurrent = guest.Record is { IsRunning: true } record && record.Run == run.Id && record.Host == Self
            && record.Outside == ends.OutsideOf(guest) && record.Restarts == RecentAttempts(record);
        if (!isCurrent || state is not null)
        {
            guest = await SaveAsync(guest, run, state, end: null);
        }
        if (guest.Valid.Run != run.Id)
        {
            throw Refusal.Conflict($"it was started on '{guest.Valid.Host}' in the meantime. Stop it here.");
        }
    }

    /// <summary>H30: a start that fails after attaching other disks must not end the run that a failed migration had joined.</summary>
    public void CloseArrival(Guid guest)
    {
        if (Read(guest) is { Phase: RunPhase.Arriving })
        {
            Close(guest);
        }
    }

    public void Close(Guid guest)
    {
        changes.Forget(guest);
        if (Read(guest) is { Phase: not RunPhase.Ended } run)
        {
            Write(guest, run with { Phase = RunPhase.Ended });
        }
    }

    async Task RequireStartableAsync(RegisteredGuest guest, DomainXml starting, List<Guid> attached)
    {
        var revision = PortableXml.RevisionOf(starting);
        if (revision != guest.Valid.Revision)
        {
            var keep = revision is null ? $", or register this one with 'spm guest register {guest.Word} --file FILE'" : "";
            throw Refusal.Conflict($"this definition of guest '{guest.Name}' is outdated: its revision is {revision ?? "missing"}, and "
                + $"the pool has {guest.Valid.Revision}. Start the current one with 'spm guest start {guest.Word}'{keep}.");
        }
        var registered = await formerRecords.WritableIdsAsync(guest.Definition);
        if (attached is [] && registered is [])
        {
            throw Refusal.Conflict($"guest '{guest.Name}' has no writable disk in the pool, so it could run twice. Attach one with "
                + $"'spm guest attach {guest.Word} DISK'.");
        }
        if (await sources.UseAsync(guest.Uuid) is not { Writes: true } || !attached.Intersect(registered).Any())
        {
            throw Refusal.Conflict($"this definition of guest '{guest.Name}' has none of its registered disks attached for writing, so "
                + $"it could run twice. Save it first with 'spm guest register {guest.Word}'.");
        }
    }

    /// <summary>A guest that has returned needs no way back.</summary>
    string? Away(string? home) => home == Self ? null : home;

    /// <summary>An arriving guest's files count only once it runs here, because libvirt creates blank variables for it.</summary>
    public bool IsLastHost(RegisteredGuest guest) =>
        Read(guest.Uuid) is { HasState: true } run && (guest.Valid.Run, guest.Valid.Host) == (run.Id, Self);

    void WarnOfOpenRun(RegisteredGuest guest, FirmwareFiles files, GuestNotes notes)
    {
        if (guest.Valid is { IsRunning: true, Host: var last } && last != Self && files.Parts.Any())
        {
            notes.Warnings.Add($"the last run of guest '{guest.Name}' on '{last}' was interrupted, so that host may have newer "
                + string.Join(" and ", files.Parts.Select(FirmwareState.Title)) + " than the pool");
        }
    }

    async Task<RegisteredGuest> SaveAsync(RegisteredGuest guest, HostRun run, FirmwareState? state, RunEnd? end)
    {
        var (isRunning, isAllowed, parts) = (run.Phase != RunPhase.Stopping, false, new List<string>());
        guest = await store.ChangeAsync(guest, async now =>
        {
            isAllowed = now.Valid.Run == run.Id && (!isRunning || await sources.UseAsync(now.Uuid) is { Writes: true });
            parts = run.PartsToSave(now.Valid, state ?? FirmwareState.Empty);
            var stored = FirmwareState.Of(now.Valid);
            var next = stored.With(parts, state ?? FirmwareState.Empty);
            if (!isAllowed)
            {
                return null;
            }
            var record = now.Valid with { Firmware = next.Checksum == stored.Checksum ? now.Valid.Firmware : next.Compress() };
            if (!isRunning && run.Former is { } former)
            {
                return former.Restore(record);
            }
            var home = record.Host == Self ? record.Home : Away(record.Home);
            record = record with { Host = Self, Restarts = RecentAttempts(record), Home = home };
            return isRunning ? record with { IsRunning = true, Down = null, Outside = ends.OutsideOf(now) } : ends.Close(now, record, end);
        });
        if (isAllowed && state is not null)
        {
            Write(guest.Uuid, run.AfterSaving(parts, state));
            changes.NoteSave(guest, state);
        }
        return guest;
    }

    IReadOnlyList<RestartAttempt>? RecentAttempts(GuestRecord record) => RestartAttempt.Recent(record.Restarts, host.Clock.GetUtcNow());

    void Open(
        RegisteredGuest guest, FirmwareFiles files, RunPhase phase, FirmwareExchange exchange, GuestNotes notes, FormerRun? former = null)
    {
        changes.Restart(guest.Uuid);
        // A migration keeps the run's id, so an earlier end on this host would pass for that of this run.
        RunEnd.Delete(folder, guest.Uuid);
        notes.Warnings.ForEach(warning => host.Log.Warn(warning));
        var run = new HostRun(guest.Valid.Run, Boot, files, phase, HasState: phase != RunPhase.Arriving);
        Write(guest.Uuid, run with { Exchanged = exchange.Exchanged, Notes = notes, Former = former });
    }

    void Remember(Guid guest, FirmwareFiles files, FirmwareExchange exchange)
    {
        var run = Read(guest) ?? new HostRun(Guid.Empty, Boot, files, RunPhase.Ended, HasState: false);
        Write(guest, run with { Exchanged = exchange.Exchanged });
    }

    HostRun? Read(Guid guest) => HostRun.Read(folder, guest, Boot);

    void Write(Guid guest, HostRun run) => run.Write(folder, guest);
}
