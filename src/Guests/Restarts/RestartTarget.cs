using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Admits a guest that the SPM sends, counts the attempt, and starts the guest like any other.</summary>
sealed class RestartTarget(
    AttachmentService disks, DefinitionStore store, DiskSources sources, GuestRuns runs, EndRecorder ends, HeldDisks held, HostRoom room,
    GuestFolder folder, LibvirtStarter starts) : IRestartTarget
{
    /// <summary>A start that takes longer continues after the reply, so that it does not hold up the other guests.</summary>
    public static readonly TimeSpan StartWait = TimeSpan.FromSeconds(8);

    readonly LiveHost host = disks.Host;
    readonly FailedStarts failedStarts = new(disks.Host.Clock);

    /// <summary>The guests whose request is being served. The SPM repeats a request whose reply is late.</summary>
    readonly ConcurrentDictionary<Guid, Admission> busy = [];

    string Self => host.Membership.Identity.Name;

    public Task<RestartRoomReply> RestartRoomAsync() => Task.FromResult(room.Describe());

    public async Task<FitReply> FitAsync(FitRequest request)
    {
        var wanted = request.Disks is null ? null : DomainXml.Parse(request.Disks);
        var lacksDisk = wanted is not null && (await sources.ResolveAsync(wanted)).Count < wanted.Disks.Count;
        return await room.FitAsync(request) with { LacksDisk = lacksDisk };
    }

    public async Task<RestartReply> RestartAsync(string guest, RestartRequest request)
    {
        disks.RefuseUnready(needsHostId: true);
        if (await store.FindAsync(guest) is not { } found)
        {
            return new(RestartOutcome.Needless, "it is not registered in this domain");
        }
        if (request.OnlyChecks)
        {
            return await AnswerAsync(found, request);
        }
        var admission = new Admission(host.Clock);
        if (busy.GetOrAdd(found.Uuid, admission) is var earlier && earlier != admission)
        {
            return ReplyOfLate(earlier);
        }
        var serving = ServeAsync(found, request, admission);
        try
        {
            return await serving.WaitAsync(request.Fence is null ? StartWait : StartWait + HeldDisks.FenceWait, host.Clock);
        }
        catch (TimeoutException) when (!serving.IsCompleted)
        {
            _ = serving.NoteDefects("restarting a guest");
            return ReplyOfLate(admission);
        }
    }

    static RestartReply WaitFor(IReadOnlyList<DiskHolder> holders) =>
        new(RestartOutcome.Waits, "another host has its disks") { Holders = holders };

    /// <summary>The SPM goes on to another host, so an admission that is late must not lead to a start any more.</summary>
    RestartReply ReplyOfLate(Admission admission) => admission.TryAbandon() || !admission.IsStarting
        ? new(RestartOutcome.Declined, "it has not responded in time")
        : new(RestartOutcome.Waits, $"'{Self}' is still starting it") { StartsOn = Self };

    async Task<RestartReply> AnswerAsync(RegisteredGuest guest, RestartRequest request)
    {
        if (busy.TryGetValue(guest.Uuid, out var admission) && admission.IsStarting)
        {
            return ReplyOfLate(admission);
        }
        return await CheckAsync(guest, request).WaitAsync(StartWait, host.Clock) ?? new(RestartOutcome.Declined, "it does not run here");
    }

    async Task<RestartReply> ServeAsync(RegisteredGuest guest, RestartRequest request, Admission admission)
    {
        try
        {
            return await CheckAsync(guest, request) ?? await AdmitAsync(guest, request, admission);
        }
        finally
        {
            busy.TryRemove(guest.Uuid, out _);
        }
    }

    /// <returns>Null if nothing that this host knows about the guest's runs speaks against a restart.</returns>
    async Task<RestartReply?> CheckAsync(RegisteredGuest guest, RestartRequest request)
    {
        var isLastHost = request.Host == Self;
        if (isLastHost)
        {
            // H29: this saves an end that is only noted here.
            var wasOpen = guest.Record?.IsRunning;
            await runs.TendAsync(guest);
            guest = await store.ReadAsync(guest.Volume);
            if (guest.Record?.IsRunning != wasOpen)
            {
                return new(RestartOutcome.Needless, "the end of its run has just been saved");
            }
        }
        if (!isLastHost && !request.OnlyChecks && MigrationNote.FindOpen(folder.Root, guest.Uuid) is { IsSource: false }
            && RestartNote.IsWanted(guest, request.Run, request.Host)
            && await sources.UseAsync(guest.Uuid) is { Writes: false, AreFiles: false })
        {
            // G13: a source that has failed never yields the disks.
            host.Libvirt.TryKill(guest.Uuid, guest.Name);
            return new(RestartOutcome.Declined, "it is ending the copy that a migration has left there");
        }
        if (!RestartNote.IsWanted(guest, request.Run, request.Host) || runs.RunsFrom(guest) || await IsStartingAsync(guest))
        {
            return new(RestartOutcome.Needless, "it runs, or was stopped or unmarked");
        }
        if (folder.HasProcess(guest.Name))
        {
            // H27: a start would take that QEMU for its own.
            return new(RestartOutcome.Declined, "a QEMU of an earlier run is still there");
        }
        if (isLastHost && ends.HasSeenShutdown)
        {
            return new(RestartOutcome.Waits, $"'{Self}' is shutting down, and starts it again after its boot");
        }
        if (guest.Valid.Memory == MemoryState.OwnFile)
        {
            return new(RestartOutcome.Waits, $"it is saved in a file. Resume it with 'virsh restore FILE' on '{request.Host}', or discard "
                + $"its memory with {Advice.DiscardMemory(guest.Name)}");
        }
        if (!folder.HasManagedSave(guest.Name) || isLastHost && guest.Valid.Down == DownCause.Saved)
        {
            return null;
        }
        return isLastHost
            ? new(RestartOutcome.Waits, $"it was saved on '{Self}'. Resume it there with 'spm guest start {guest.Word}'")
            : new(RestartOutcome.Declined, "it has the guest's saved memory from an earlier run");
    }

    /// <summary>A start or a migration has attached the guest's disks here, and QEMU is yet to run.</summary>
    async Task<bool> IsStartingAsync(RegisteredGuest guest) =>
        !folder.HasProcess(guest.Name) && await sources.UseAsync(guest.Uuid) is not null;

    async Task<RestartReply> AdmitAsync(RegisteredGuest guest, RestartRequest request, Admission admission)
    {
        var definition = guest.Definition;
        var memory = GuestMemory.Of(definition);
        var note = new RestartNote(guest.Uuid, host.Membership.ControlArea.Uuid, request.Run, request.Host, memory.Bytes, memory.IsHuge);
        if ((failedStarts.Find(guest.Uuid, request.Run, guest.Valid.Revision) ?? await room.WhyNotAsync(definition, note)) is { } objection)
        {
            return new(RestartOutcome.Declined, objection);
        }
        try
        {
            await sources.RenderAsync(definition, null);
            if (await held.AllAsync(definition, fence: null) is [_, ..] holders)
            {
                // After a fence, the SPM looks for the evidence, and then sends all guests together.
                return WaitFor(request.Fence is null ? holders : await held.AllAsync(definition, request.Fence));
            }
        }
        catch (Refusal unfit)
        {
            return new(RestartOutcome.Declined, unfit.Message.TrimEnd('.'));
        }
        if (request.OnlyFindsHolders)
        {
            return new(RestartOutcome.Waits, $"its disks are free, but nothing proves that failure. {Advice.ReleaseHost(request.Host)}");
        }
        if (!await room.TryReserveAsync(note))
        {
            return new(RestartOutcome.Declined, HostRoom.TooLittle(memory));
        }
        try
        {
            return admission.TryBegin() ? await AttemptAsync(guest, note, request.Fence) : ReplyOfLate(admission);
        }
        finally
        {
            note.Delete(folder);
        }
    }

    async Task<RestartReply> AttemptAsync(RegisteredGuest guest, RestartNote note, FenceOrder? fence)
    {
        var attempt = new RestartAttempt(host.Clock.GetUtcNow(), Self, note.Run);
        try
        {
            // H25: the attempt counts first, because a start can take this host down.
            guest = await store.ChangeAsync(guest, now => WithAttempt(now, note, attempt));
        }
        catch (Refusal blocked) when (blocked.Code == RefusalCode.Conflict)
        {
            // A host that died while it was saving the record still has the guest volume.
            return new(RestartOutcome.Waits, blocked.Message) { Holders = await held.RemainingAsync(blocked.BlockedBy, fence) };
        }
        try
        {
            await starts.StartAsync($"{guest.Uuid}", isRestart: true);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            return await TakeBackAsync(guest, attempt, failed.Message);
        }
        var cause = guest.Valid.Down switch
        {
            null => $"a failure of '{note.Host}'",
            DownCause.Crashed => $"a crash of its QEMU on '{note.Host}'",
            DownCause.Rebooted => "a reboot that had ended its run",
            _ => $"a shutdown of '{note.Host}'",
        };
        var number = guest.Valid.NeedsAttempt() ? $" (attempt {guest.Valid.Restarts!.Count} of {RestartAttempt.Limit})" : "";
        Report(guest, LogLevel.Information, EventKind.GuestRestarted, $"was restarted on '{Self}' after {cause}{number}");
        return new(RestartOutcome.Started);
    }

    static GuestRecord? WithAttempt(RegisteredGuest guest, RestartNote note, RestartAttempt attempt)
    {
        note.RequireWanted(guest);
        if (!guest.Valid.NeedsAttempt())
        {
            return null;
        }
        var earlier = guest.Valid.Restarts;
        if (RestartAttempt.AreExhausted(earlier) || RestartAttempt.IsTooSoon(earlier, attempt.Time))
        {
            throw Refusal.Conflict($"'{earlier![^1].Host}' has just made an attempt.");
        }
        return guest.Valid with { Restarts = [.. RestartAttempt.Recent(earlier, attempt.Time) ?? [], attempt] };
    }

    /// <summary>H25: a guest whose QEMU has never run cannot have harmed a host.</summary>
    async Task<RestartReply> TakeBackAsync(RegisteredGuest guest, RestartAttempt attempt, string why)
    {
        var after = await store.ChangeAsync(guest, now =>
        {
            var others = now.Valid.Restarts?.Where(one => one != attempt).ToList();
            return now.Valid with { Restarts = others is [_, ..] ? others : null };
        });
        if (folder.HasProcess(guest.Name) || !after.Valid.IsWanted())
        {
            // Another start, or a stop, has come first.
            return new(RestartOutcome.Needless, why);
        }
        if (failedStarts.Add(guest.Uuid, guest.Valid.Run, guest.Valid.Revision, why))
        {
            Report(guest, LogLevel.Warning, EventKind.RestartFailed, $"could not be restarted on '{Self}': {why}");
        }
        return new(RestartOutcome.Failed, why);
    }

    void Report(RegisteredGuest guest, LogLevel level, string kind, string what)
    {
        var text = $"guest '{guest.Name}' {what}";
        host.Log.Write(level, text);
        host.Node().History.Note(PoolEvent.Of(kind, text) with { Guest = guest.Name });
    }

    /// <summary>Decides once whether a request leads to a start or is given up.</summary>
    sealed class Admission(TimeProvider clock)
    {
        readonly TaskCompletionSource<long?> began = new();

        /// <summary>A start that hangs for longer lets another host make the next attempt, which H19 and the disks make safe.</summary>
        public bool IsStarting =>
            began.Task is { IsCompleted: true, Result: { } at } && clock.GetElapsedTime(at) < RestartAttempt.Gap;

        public bool TryBegin() => began.TrySetResult(clock.GetTimestamp());

        public bool TryAbandon() => began.TrySetResult(null);
    }
}
