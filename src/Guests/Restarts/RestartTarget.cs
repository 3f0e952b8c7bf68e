using Microsoft.Extensions.Logging;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Admits a guest that the SPM sends, counts the attempt, and starts the guest like any other.</summary>
/// <param name="start">Defines and starts a registered guest.</param>
sealed class RestartTarget(
    AttachmentService disks, DefinitionStore store, DiskSources sources, GuestRuns runs, HeldDisks held, HostRoom room, GuestFolder folder,
    Func<Guid, Task<DefinitionReply>> start) : IRestartTarget
{
    /// <summary>A start that takes longer continues after the reply, so that it does not hold up the other guests.</summary>
    static readonly TimeSpan StartWait = TimeSpan.FromSeconds(8);

    readonly LiveHost host = disks.Host;

    /// <summary>The guests whose request is being served. The SPM repeats a request whose reply is late.</summary>
    readonly HashSet<Guid> busy = [];

    string Self => host.Membership.Identity.Name;

    RestartReply Starting => new(RestartOutcome.Waits, $"'{Self}' is still starting it");

    public Task<RestartRoomReply> RestartRoomAsync() => Task.FromResult(room.Describe());

    public async Task<RestartReply> RestartAsync(string guest, RestartRequest request)
    {
        disks.RefuseUnready(needsHostId: true);
        if (await store.FindAsync(guest) is not { } found)
        {
            return new(RestartOutcome.Needless, "it is not registered in this domain");
        }
        lock (busy)
        {
            if (!busy.Add(found.Uuid))
            {
                return Starting;
            }
        }
        var serving = ServeAsync(found, request);
        try
        {
            return await serving.WaitAsync(request.Fence is null ? StartWait : StartWait + HeldDisks.FenceWait, host.Clock);
        }
        catch (TimeoutException) when (!serving.IsCompleted)
        {
            _ = serving.NoteDefects("restarting a guest");
            return Starting;
        }
    }

    async Task<RestartReply> ServeAsync(RegisteredGuest guest, RestartRequest request)
    {
        try
        {
            return await CheckAsync(guest, request) ?? await AdmitAsync(guest, request);
        }
        finally
        {
            lock (busy)
            {
                busy.Remove(guest.Uuid);
            }
        }
    }

    static bool IsAboutDisks(Exception failed) =>
        failed is Refusal { Reason: AttachRequest.HostSilent or AttachRequest.HostDead or AttachRequest.InUse or LiveMarks.Busy };

    static RestartReply WaitFor(IReadOnlyList<DiskHolder> holders) =>
        new(RestartOutcome.Waits, "another host has its disks") { Holders = holders };

    /// <returns>Null if nothing that this host knows about the guest's runs speaks against a restart.</returns>
    async Task<RestartReply?> CheckAsync(RegisteredGuest guest, RestartRequest request)
    {
        var isLastHost = request.Host == Self;
        if (isLastHost)
        {
            // H23: this saves a stop that is only recorded here.
            await runs.TendAsync(guest);
            guest = await store.ReadAsync(guest.Volume);
        }
        if (!RestartNote.IsOpen(guest, request.Run, request.Host) || runs.RunsFrom(guest) || await IsStartingAsync(guest))
        {
            return new(RestartOutcome.Needless, "it runs, or was stopped or unmarked");
        }
        if (folder.HasProcess(guest.Name))
        {
            // H27: a start would take that QEMU for its own.
            return new(RestartOutcome.Declined, "a QEMU of an earlier run is still there");
        }
        if (folder.HasManagedSave(guest.Name))
        {
            return isLastHost
                ? new(RestartOutcome.Waits, $"it was saved on '{Self}'. Resume it there with 'spm guest start {guest.Word}'")
                : new(RestartOutcome.Declined, "it has the guest's saved memory from an earlier run");
        }
        return request.OnlyChecks ? new(RestartOutcome.Declined, "it does not run here") : null;
    }

    /// <summary>A start or a migration has attached the guest's disks here, and QEMU is yet to run.</summary>
    async Task<bool> IsStartingAsync(RegisteredGuest guest) =>
        !folder.HasProcess(guest.Name) && await sources.UseAsync(guest.Uuid) is not null;

    async Task<RestartReply> AdmitAsync(RegisteredGuest guest, RestartRequest request)
    {
        var definition = guest.Definition;
        var note = new RestartNote(guest.Uuid, host.Membership.ControlArea.Uuid, request.Run, request.Host, GuestMemory.Of(definition));
        var tooLarge = new RestartReply(RestartOutcome.Declined, "it has too little memory left");
        if (room.Objection() is { } objection)
        {
            return new(RestartOutcome.Declined, objection);
        }
        if (!room.Fits(note))
        {
            return tooLarge;
        }
        try
        {
            await sources.RenderAsync(definition, null);
            var holders = await held.AllAsync(definition, fence: null);
            if (holders is not [] && request.Fence is null)
            {
                return WaitFor(holders);
            }
            // H24: libvirt's socket outlasts a daemon that has crashed.
            await folder.Libvirt.NamesAndUuidsAsync();
            if (holders is not [])
            {
                // After a fence, the SPM sends all guests together.
                return WaitFor(await held.AllAsync(definition, request.Fence));
            }
        }
        catch (Refusal unfit)
        {
            return new(RestartOutcome.Declined, unfit.Message.TrimEnd('.'));
        }
        if (!await room.TryReserveAsync(note))
        {
            return tooLarge;
        }
        try
        {
            return await AttemptAsync(guest, note, request.Fence);
        }
        finally
        {
            note.Delete(folder);
        }
    }

    async Task<RestartReply> AttemptAsync(RegisteredGuest guest, RestartNote note, FenceOrder? fence)
    {
        var attempt = new RestartAttempt(host.Clock.GetUtcNow(), Self);
        try
        {
            // H25: the attempt counts first, because a start can fail before the hook, or take this host down.
            guest = await store.ChangeAsync(guest, now => WithAttempt(now, note, attempt));
        }
        catch (Refusal blocked) when (blocked.Code == RefusalCode.Conflict)
        {
            // A host that died while it was saving the record still has the guest volume.
            return new(RestartOutcome.Waits, blocked.Message) { Holders = await held.RemainingAsync(blocked.BlockedBy, fence) };
        }
        var number = $"attempt {guest.Valid.Restarts!.Count} of {RestartAttempt.Limit}";
        try
        {
            await start(guest.Uuid);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            return await SettleFailureAsync(guest, attempt, failed)
                ?? Report(guest, RestartOutcome.Failed, $"could not be restarted on '{Self}' ({number}): {failed.Message}");
        }
        return Report(guest, RestartOutcome.Started, $"was restarted on '{Self}' after a failure of '{note.Host}' ({number})");
    }

    static GuestRecord WithAttempt(RegisteredGuest guest, RestartNote note, RestartAttempt attempt)
    {
        note.RequireOpenRun(guest);
        var earlier = guest.Valid.Restarts;
        if (RestartAttempt.AreExhausted(earlier) || RestartAttempt.IsTooSoon(earlier, attempt.Time))
        {
            throw Refusal.Conflict($"'{earlier![^1].Host}' has just made an attempt.");
        }
        return guest.Valid with { Restarts = [.. RestartAttempt.Recent(earlier, attempt.Time) ?? [], attempt] };
    }

    /// <summary>H25: takes an attempt back if it has only met disks that were not free, or another start.</summary>
    /// <returns>Null if the attempt counts.</returns>
    async Task<RestartReply?> SettleFailureAsync(RegisteredGuest guest, RestartAttempt attempt, Exception failed)
    {
        var runsHere = folder.HasProcess(guest.Name);
        if (!runsHere && !IsAboutDisks(failed))
        {
            return null;
        }
        await store.ChangeAsync(guest, now =>
        {
            var others = now.Valid.Restarts?.Where(one => one != attempt).ToList();
            return now.Valid with { Restarts = others is [_, ..] ? others : null };
        });
        return new(runsHere ? RestartOutcome.Needless : RestartOutcome.Waits, failed.Message);
    }

    RestartReply Report(RegisteredGuest guest, RestartOutcome outcome, string what)
    {
        var text = $"guest '{guest.Name}' {what}";
        var isStarted = outcome == RestartOutcome.Started;
        host.Log.Write(isStarted ? LogLevel.Information : LogLevel.Warning, text);
        var kind = isStarted ? EventKind.GuestRestarted : EventKind.RestartFailed;
        host.Node().History.Note(PoolEvent.Of(kind, text) with { Guest = guest.Name });
        return new(outcome, $"it {what}");
    }
}
