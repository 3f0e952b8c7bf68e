using System.Collections.Concurrent;
using System.Text.Json;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Definitions;

/// <summary>H6: carries firmware state between the pool and the host that writes the guest's disks.</summary>
/// <remarks>The hook waits for these methods while libvirt locks the domain, so none of them calls libvirt.</remarks>
sealed class GuestRuns(AttachmentService disks, DefinitionStore store, DiskSources sources, GuestFolder folder)
{
    static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    readonly LiveHost host = disks.Host;

    /// <summary>When each running guest's files were last read.</summary>
    readonly ConcurrentDictionary<Guid, long> reads = [];

    /// <summary>The checksum of the files that this host last saved, and the sequence of that save.</summary>
    readonly ConcurrentDictionary<Guid, (string Checksum, long Sequence)> saves = [];

    enum Phase { Arriving, Running, Stopping, Ended }

    string Self => host.Membership.Identity.Name;

    public bool IsOpen(Guid guest) => Read(guest) is { Phase: not Phase.Ended };

    public bool IsDue(Guid guest) => !reads.TryGetValue(guest, out var at) || host.Clock.GetElapsedTime(at) >= CheckInterval;

    /// <summary>Starts a new run. The guest's disks must be attached, so that no other host can run it.</summary>
    public async Task<RegisteredGuest> BeginAsync(RegisteredGuest guest, DomainXml starting)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        // If this start is refused, its release must not save anything.
        Close(guest.Uuid);
        var files = FirmwareFiles.Of(starting, folder.Root);
        guest = await host.Volumes.Claims.RunAsync(() => store.ChangeAsync(guest, async now =>
        {
            var revision = PortableXml.RevisionOf(starting);
            if (revision != now.Valid.Revision)
            {
                throw Refusal.Conflict($"this definition of guest '{now.Name}' is outdated: its revision is {revision ?? "missing"}, and "
                    + $"the pool has {now.Valid.Revision}. Start the current one with 'spm guest start {now.Word}'.");
            }
            if (await sources.UseAsync(now.Uuid) is not { Writes: true } || !await SharesDiskAsync(now, starting))
            {
                throw Refusal.Conflict($"this definition of guest '{now.Name}' has none of its registered disks attached for writing, so "
                    + $"it could run twice. Save it first with 'spm guest register {now.Word}'.");
            }
            var state = NewestOf(now);
            files.Write(state);
            return now.Valid with { Run = Guid.NewGuid(), Host = Self, IsRunning = true, Firmware = state.Compress() };
        }));
        Open(guest, files, Phase.Running);
        return guest;
    }

    /// <summary>Joins the run of a migration's source. QEMU transfers the firmware state itself.</summary>
    public async Task<RegisteredGuest> ArriveAsync(RegisteredGuest guest, DomainXml arriving)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        Open(guest, FirmwareFiles.Of(arriving, folder.Root), Phase.Arriving);
        return guest;
    }

    /// <summary>Stores a definition. The firmware state comes from this host if the pool has none, or if the guest runs here.</summary>
    public async Task<RegisteredGuest> RegisterAsync(RegisteredGuest guest, DomainXml portable, Action<RegisteredGuest> check)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        var (files, adopts) = (FirmwareFiles.Of(portable, folder.Root), false);
        guest = await store.ChangeAsync(guest, async now =>
        {
            check(now);
            var record = PortableXml.Revise(now.Record is null ? null : now.Valid, portable);
            var use = await sources.UseAsync(now.Uuid);
            var isFollowed = Read(now.Uuid) is { Phase: not Phase.Ended } run && run.Id == record.Run;
            adopts = use is { Writes: true } && (now.Record is null || use.Runs && !isFollowed);
            return now.Record is not null && !adopts ? record : record with
            {
                Run = Guid.NewGuid(), Host = Self, IsRunning = adopts,
                Firmware = files.Read(flushes: true).Over(FirmwareState.Of(record)).Compress(),
            };
        });
        if (adopts)
        {
            Open(guest, files, Phase.Running);
        }
        return guest;
    }

    /// <summary>Leaves the newest firmware state on this host, for a guest that is about to be unregistered.</summary>
    public async Task HandBackAsync(RegisteredGuest guest)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        if (!folder.HasProcess(guest.Name))
        {
            FirmwareFiles.Of(guest.Definition, folder.Root).Write(NewestOf(guest));
        }
    }

    /// <summary>The pool's state, unless the guest's last run was on this host and has not been saved to its end.</summary>
    public FirmwareState NewestOf(RegisteredGuest guest) =>
        Read(guest.Uuid) is { HasState: true } run && guest.Valid is { IsRunning: true } last && (last.Run, last.Host) == (run.Id, Self)
            ? run.Files.Read(flushes: true).Over(FirmwareState.Of(last)) : FirmwareState.Of(guest.Valid);

    /// <summary>Records a stop locally, so that a save that fails now can be repeated after the disks are released.</summary>
    public async Task NoteStopAsync(Guid guest, DiskUseReply? use)
    {
        using var held = await disks.List.LockAsync(guest);
        if (Read(guest) is { Phase: Phase.Arriving or Phase.Running } run)
        {
            // A migration's source, or a destination on which the guest never ran, leaves the record to the other host.
            Write(guest, use is { Writes: true, Leaves: false } ? run with { Phase = Phase.Stopping }
                : run with { Phase = Phase.Ended, HasState = run.HasState && use is { Writes: true } });
        }
    }

    /// <summary>Saves a stop, an arrival, or changed files once two reads agree.</summary>
    public async Task TendAsync(RegisteredGuest guest)
    {
        using var held = await disks.List.LockAsync(guest.Uuid);
        var run = Read(guest.Uuid);
        if (run is { Phase: Phase.Stopping })
        {
            await SaveAsync(guest, run, run.HasState ? run.Files.Read(flushes: true) : null);
            Close(guest.Uuid);
            return;
        }
        if (run is not { Phase: not Phase.Ended })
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
        if (run.Phase == Phase.Arriving && use.Runs)
        {
            Write(guest.Uuid, run = run with { Phase = Phase.Running, HasState = true });
        }
        var state = run.HasState ? ChangedState(guest, run) : null;
        if (guest.Record?.Run != run.Id || state is not null || guest.Record is not { IsRunning: true } || guest.Record.Host != Self)
        {
            guest = await SaveAsync(guest, run, state);
        }
        if (guest.Valid.Run != run.Id)
        {
            throw Refusal.Conflict($"it was started on '{guest.Valid.Host}' in the meantime. Stop it here.");
        }
    }

    public void Close(Guid guest)
    {
        reads.TryRemove(guest, out _);
        saves.TryRemove(guest, out _);
        if (Read(guest) is { Phase: not Phase.Ended } run)
        {
            Write(guest, run with { Phase = Phase.Ended });
        }
    }

    async Task<bool> SharesDiskAsync(RegisteredGuest guest, DomainXml starting) =>
        PortableXml.WritableDisks(await sources.MakePortableAsync(starting)).Select(PortableXml.IdOf)
            .Intersect(PortableXml.WritableDisks(guest.Definition).Select(PortableXml.IdOf)).Any();

    FirmwareState? ChangedState(RegisteredGuest guest, Run run)
    {
        // At the first check, libvirt or QEMU may still be creating the files.
        var (checksum, isFirst) = (run.Files.Read().Checksum, !reads.ContainsKey(guest.Uuid));
        reads[guest.Uuid] = host.Clock.GetTimestamp();
        if (isFirst || saves.GetValueOrDefault(guest.Uuid) == (checksum, guest.Record?.Sequence))
        {
            return null;
        }
        // The second read follows at once, so that a guest that changes its state every few seconds is saved too.
        var again = run.Files.Read(flushes: true);
        return again.Checksum == checksum ? again : null;
    }

    async Task<RegisteredGuest> SaveAsync(RegisteredGuest guest, Run run, FirmwareState? state)
    {
        var (isRunning, isAllowed) = (run.Phase != Phase.Stopping, false);
        guest = await store.ChangeAsync(guest, async now =>
        {
            isAllowed = now.Valid.Run == run.Id && (!isRunning || await sources.UseAsync(now.Uuid) is { Writes: true });
            var stored = FirmwareState.Of(now.Valid);
            var firmware = state?.Over(stored) is { } next && next.Checksum != stored.Checksum ? next.Compress() : now.Valid.Firmware;
            return isAllowed ? now.Valid with { Host = Self, IsRunning = isRunning, Firmware = firmware } : null;
        });
        if (isAllowed && state is not null)
        {
            saves[guest.Uuid] = (state.Checksum, guest.Valid.Sequence);
        }
        return guest;
    }

    void Open(RegisteredGuest guest, FirmwareFiles files, Phase phase)
    {
        reads.TryRemove(guest.Uuid, out _);
        Write(guest.Uuid, new Run(guest.Valid.Run, host.Membership.Identity.BootId, files, phase, HasState: phase == Phase.Running));
    }

    Run? Read(Guid guest)
    {
        try
        {
            var run = folder.Read($".{guest}.run") is { } json ? JsonSerializer.Deserialize<Run>(json, WireJson.Options) : null;
            return run?.Files is null ? null
                : run.Boot == host.Membership.Identity.BootId || run.Phase == Phase.Stopping ? run : run with { Phase = Phase.Ended };
        }
        catch (JsonException)
        {
            return null;
        }
    }

    void Write(Guid guest, Run run) => folder.Write($".{guest}.run", JsonSerializer.Serialize(run, WireJson.Options));

    /// <summary>This host's part in a guest's last run here.</summary>
    /// <param name="HasState">The files belong to this run, and the guest has not migrated away since.</param>
    sealed record Run(Guid Id, Guid Boot, FirmwareFiles Files, Phase Phase, bool HasState);
}
