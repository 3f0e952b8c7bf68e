using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Control;

/// <summary>Stores the wish to stop a guest, and then has the guest's host carry it out.</summary>
sealed class GuestShutdown(
    LiveHost host, DefinitionStore store, DiskSources sources, HostSilence silence, RestartHost machine, GuestFolder folder)
{
    static readonly TimeSpan Limit = GuestWarnings.ShutdownTime;

    /// <summary>A guest that is still booting ignores its power button, so the button is pressed again.</summary>
    static readonly TimeSpan PressEvery = TimeSpan.FromSeconds(20);

    static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500), AnswerLimit = TimeSpan.FromSeconds(10);

    /// <summary>A host that hangs, and is not known to have the guest, must not delay a forced stop for long.</summary>
    static readonly TimeSpan OthersLimit = TimeSpan.FromSeconds(3);

    public async Task<DefinitionReply> StopAsync(RegisteredGuest guest, StopGuestRequest request)
    {
        var stopped = await StopRunAsync(guest, request);
        if (request.Force)
        {
            // A failed migration or a stale run leaves a QEMU on another host than the record names.
            var others = (await silence.ReadAsync()).Hosts.Where(member => member.Presence == Presence.Renewing);
            var now = await store.ReadAsync(guest.Volume);
            var failures = await ManyHosts.AskAsync(others, member => TryDestroyAsync(now, member), host.Clock);
            if (failures.OfType<string>().FirstOrDefault() is { } failure)
            {
                throw Refusal.Conflict(failure);
            }
        }
        return stopped with { Changed = guest.Record is { IsRunning: true } or { Down: not null } };
    }

    /// <returns>Why the host may still have a QEMU of the guest; null if it has none, or does not answer.</returns>
    async Task<string?> TryDestroyAsync(RegisteredGuest guest, HostStanding member)
    {
        try
        {
            await TryPowerOffAsync(guest, member, new(Force: true, OnlyChecks: false), OthersLimit);
            return null;
        }
        catch (Refusal failed)
        {
            return $"guest '{guest.Name}' may still have a QEMU on '{member.Name}': {failed.Message}";
        }
    }

    async Task<DefinitionReply> StopRunAsync(RegisteredGuest guest, StopGuestRequest request)
    {
        if (guest.Record is { IsRollingBack: true } && request.Force)
        {
            return (await store.ChangeAsync(guest, now => now.Record! with { IsStopWanted = true, AwaitsReturn = null })).Describe();
        }
        if (guest.Valid.IsRunning && await FindHostAsync(guest) is { Presence: Presence.Renewing })
        {
            RefuseOtherManager(guest);
        }
        guest = await store.ChangeAsync(guest, now => WithStop(now.Valid, request));
        store.TellSpm(guest);
        var began = host.Clock.GetTimestamp();
        (string? Host, long At) pressed = default;
        while (guest.Valid.IsRunning)
        {
            if (await FindHostAsync(guest) is not { } member || await IsOffAsync(member))
            {
                return Stopped(guest) with { Warnings = [$"'{guest.Valid.Host}' does not answer, so the stop was only recorded"] };
            }
            var isDue = pressed.Host != member.Name || host.Clock.GetElapsedTime(pressed.At) >= PressEvery;
            var runs = await TryPowerOffAsync(guest, member, new(request.Force, OnlyChecks: !isDue), AnswerLimit);
            if (isDue && runs is not null)
            {
                pressed = (member.Name, host.Clock.GetTimestamp());
            }
            if (runs != false)
            {
                await host.PauseAsync(Poll);
            }
            guest = await store.ReadAsync(guest.Volume);
            if (!guest.Valid.IsStopWanted)
            {
                throw Refusal.Conflict($"the stop of guest '{guest.Name}' was cancelled by a start.");
            }
            if (runs == false && guest.Valid.Host == member.Name && !await IsWrittenElsewhereAsync(guest, member))
            {
                break;
            }
            if (guest.Valid.IsRunning && host.Clock.GetElapsedTime(began) >= Limit)
            {
                throw runs is null ? Unanswered(guest, member) : StillRuns(guest, member);
            }
        }
        return Stopped(guest);
    }

    /// <summary>Cutting the power of a guest that ignores an evacuation's shutdown only completes that.</summary>
    static GuestRecord WithStop(GuestRecord record, StopGuestRequest request)
    {
        var completes = request.Force && record is { IsRunning: true, IsStopWanted: true, AwaitsReturn: true };
        return record with { IsStopWanted = true, AwaitsReturn = completes ? true : request.UntilReturn, Down = null };
    }

    /// <summary>On the guest's host. The record decides, so that a late request does not stop a later run.</summary>
    public async Task<PowerOffReply> PowerOffAsync(RegisteredGuest guest, PowerOffRequest request)
    {
        if (!request.OnlyChecks && guest.Record is { IsStopWanted: true } && RunsHere(guest))
        {
            RefuseOtherManager(guest);
            try
            {
                await (request.Force ? host.Libvirt.DestroyAsync(guest.Uuid) : host.Libvirt.ShutDownAsync(guest.Uuid));
            }
            catch (Refusal failed)
            {
                // libvirt also refuses a guest that has just powered itself off, and removes its pid file a moment later.
                for (var polls = 0; polls < 6 && folder.HasProcess(guest.Name); polls++)
                {
                    await host.PauseAsync(Poll);
                }
                if (!LibvirtFiles.HasExited(folder.Root, guest.Name))
                {
                    throw request.Force ? failed : Refusal.Conflict($"guest '{guest.Name}' cannot shut down, and may be paused: "
                        + $"{failed.Message.TrimEnd('.')}. It stays off once it has stopped. To cut its power, run "
                        + $"'spm guest stop {guest.Word} --force'.");
                }
                if (folder.HasProcess(guest.Name))
                {
                    // libvirt is down, and releases the disks when it returns.
                    return new(Runs: false);
                }
            }
        }
        return new(folder.HasProcess(guest.Name) || await sources.UseAsync(guest.Uuid) is not null);
    }

    /// <summary>Another guest may have this one's name on this host.</summary>
    bool RunsHere(RegisteredGuest guest) => folder.HasProcess(guest.Name)
        && (LibvirtFiles.TryRead(LibvirtFiles.StatusFile(folder.Root, guest.Name))?.Uuid ?? guest.Uuid) == guest.Uuid;

    static DefinitionReply Stopped(RegisteredGuest guest) =>
        guest.Describe() with { State = guest.Valid.IsSaved() ? DefinitionReply.Saved : DefinitionReply.Stopped };

    static Refusal StillRuns(RegisteredGuest guest, HostStanding member) => Refusal.Conflict(
        $"guest '{guest.Name}' still runs on '{member.Name}' after {Limit.TotalMinutes:0} minutes. It stays off once it has shut down. "
        + $"To cut its power, run 'spm guest stop {guest.Word} --force'.");

    static Refusal Unanswered(RegisteredGuest guest, HostStanding member) => Refusal.Unavailable(
        $"guest '{guest.Name}' may still run on '{member.Name}', whose node does not answer. The pool will not start the guest again. "
        + "Start that node and repeat the command, or shut the guest down there with virsh.");

    /// <summary>H28: that manager would start the guest again.</summary>
    void RefuseOtherManager(RegisteredGuest guest)
    {
        if (folder.Manager is { } manager)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not stopped, because {manager} manages its host. Stop it with {manager}.");
        }
    }

    async Task<HostStanding?> FindHostAsync(RegisteredGuest guest) =>
        (await silence.ReadAsync()).Hosts.Where(member => member.Name == guest.Valid.Host).MinBy(member => member.Presence);

    async Task<bool> IsOffAsync(HostStanding member)
    {
        if (member.Presence == Presence.Renewing)
        {
            return false;
        }
        var sign = await machine.ProbeAsync(member.Url);
        if (sign == HostSign.Unknown)
        {
            // R38: only the storage has evidence then, and a node that was merely stopped has left its guests running.
            return member.Presence == Presence.Silent || await silence.IsGoneAsync(member);
        }
        return sign == HostSign.Silent;
    }

    /// <summary>The destination of a migration has the disks a few seconds before the record names it.</summary>
    async Task<bool> IsWrittenElsewhereAsync(RegisteredGuest guest, HostStanding asked)
    {
        var writers = (await WantedGuest.AmongAsync([guest], host.Node())).SelectMany(open => open.Writers ?? []);
        return writers.Intersect(silence.Renewing()).Any(writer => writer != asked.Name);
    }

    /// <returns>Whether the guest still runs there; null if the host does not answer.</returns>
    async Task<bool?> TryPowerOffAsync(RegisteredGuest guest, HostStanding member, PowerOffRequest request, TimeSpan limit)
    {
        try
        {
            var reply = member.Id == host.Id
                ? PowerOffAsync(guest, request) : host.PeerAt(member.Url).PowerOffAsync($"{guest.Uuid}", request);
            return (await reply.WaitAsync(limit, host.Clock)).Runs;
        }
        catch (Exception silent) when (silent is TimeoutException or Refusal { Code: RefusalCode.Unavailable })
        {
            return null;
        }
    }
}
