using OvirtSpm.Guests.Watches;
using OvirtSpm.Health;

namespace OvirtSpm.Guests.Restarts;

/// <summary>Reports this host's guests that make no progress although no user has paused them, and resumes one on request.</summary>
sealed class HaltedGuests(AttachmentService disks, DiskSources sources, OtherDomains others, GuestRuns runs, GuestFolder folder)
{
    /// <summary>With the watch's poll interval, less than a minute. A switchover, or a restart of libvirt, is shorter.</summary>
    static readonly TimeSpan Limit = TimeSpan.FromSeconds(25), ReconnectWait = TimeSpan.FromSeconds(3);

    readonly LiveHost host = disks.Host;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    string Self => host.Membership.Identity.Name;

    public Task StepAsync()
    {
        var watches = host.Guests.Watches();
        var now = watches.Select(one => WarningOf(one.Asked, one.Watch.State)).OfType<WarningReply>().ToList();
        foreach (var warning in now.Where(one => one.Guest is not null)
            .ExceptBy(Warnings.Select(one => (one.Guest, one.Cause)), one => (one.Guest, one.Cause)))
        {
            var isPaused = warning.Code == ProblemCode.GuestPaused;
            Note(warning, EventKind.Paused, $"{(isPaused ? "makes no progress" : "is not known to run")}: {warning.Cause}");
        }
        var running = watches.Where(one => one.Watch.State is { Connected: true, RunStatus: "running" }).Select(one => one.Asked.Name);
        foreach (var ended in Warnings.IntersectBy(running.Except(now.Select(one => one.Guest)), one => one.Guest))
        {
            Note(ended, EventKind.Resumed, $"is running on '{Self}'");
        }
        Warnings = now;
        return Task.CompletedTask;
    }

    /// <summary>Does nothing for a guest that runs, or that libvirt is still starting.</summary>
    /// <returns>False if the guest was not paused.</returns>
    public async Task<bool> ResumeAsync(RegisteredGuest guest)
    {
        var began = host.Clock.GetTimestamp();
        while (await sources.UseAsync(guest.Uuid) is { Status: null } && host.Clock.GetElapsedTime(began) < ReconnectWait)
        {
            await host.PauseAsync(ReconnectWait / 10);
        }
        if (await sources.UseAsync(guest.Uuid) is not { Status: { } status and not "running" })
        {
            return false;
        }
        var hold = runs.RunsStale(guest) ? DiskUseReply.Elsewhere : sources.OwnUse(guest.Uuid)?.Hold;
        if (hold is null)
        {
            await others.QueryAsync(new DefinitionStep.Use($"{guest.Uuid}"), (_, reply) => (hold = reply.Use?.Hold) is not null);
        }
        if (hold == DiskUseReply.Superseded || hold is null && status == "guest-panicked")
        {
            hold = $"{hold ?? GuestVerdict.WhyHalted(status)}. {RestartAdvice(guest.Word)}";
        }
        if (hold is not null)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is paused on '{Self}', and was not resumed: {hold}.");
        }
        await host.Libvirt.ResumeAsync(guest.Uuid);
        return true;
    }

    static string RestartAdvice(string word) => $"Restart it with 'spm guest stop {word} --force' and 'spm guest start {word}'";

    WarningReply? WarningOf(WatchGuestRequest guest, GuestState state)
    {
        var (name, uuid) = (guest.Name!, LibvirtAddress.DomainOf(guest.Qmp));
        // The destination of a migration is paused until the guest arrives. Lost disks have a warning of their own.
        if (state.DoubtedSince is not { } since || host.Clock.GetElapsedTime(since) < Limit || GuestPauses.Warning(name, state) is not null
            || disks.List.All.Exists(one => one.Guest == guest.Qmp && one.State is AttachmentState.Incoming or AttachmentState.Lost))
        {
            return null;
        }
        if (state.Connected && uuid is not null && sources.OwnUse(uuid.Value) is { Writes: false })
        {
            return new(WarningReply.Care, $"a migration has left a copy of guest '{name}' here, and {DiskUseReply.Elsewhere}");
        }
        if (state.Connected && GuestVerdict.WhyHalted(state.RunStatus) is { } why)
        {
            var isStale = uuid is not null && sources.OwnUse(uuid.Value)?.Hold == DiskUseReply.Superseded;
            var remedy = RemedyOf(name, uuid, mayResume: state.RunStatus is "migrating" or "watchdog" && !isStale);
            var warning = new WarningReply(WarningReply.Bad, $"guest '{name}' makes no progress, because {why}. {remedy}")
            {
                Code = ProblemCode.GuestPaused, Guest = name, Cause = why,
            };
            if (state.RunStatus == "guest-panicked")
            {
                return warning with { State = GuestStates.Panicked };
            }
            return isStale ? warning with { State = GuestStates.Paused, HostId = host.Id, Cause = $"{why}, and {DiskUseReply.Superseded}" }
                : warning;
        }
        if (uuid is null || folder.IsStarting(name) && host.Clock.GetElapsedTime(since) < 2 * Limit)
        {
            return null;
        }
        var hasExited = !folder.IsStarting(name) && LibvirtFiles.HasExited(folder.Root, name);
        var cause = $"{(hasExited ? "its QEMU has exited, and " : "")}libvirt on '{Self}' does not report its state";
        return new(hasExited ? WarningReply.Bad : WarningReply.Care,
            $"guest '{name}' {(hasExited ? "is" : "may be")} down: {cause}. If 'virsh list' fails or hangs there, run "
            + "'systemctl restart libvirtd'")
        {
            Code = ProblemCode.GuestInterrupted, Guest = name, HostId = host.Id, Cause = cause,
            State = hasExited ? GuestStates.Interrupted : GuestStates.Unknown,
        };
    }

    string RemedyOf(string name, Guid? uuid, bool mayResume)
    {
        if (uuid is null || !folder.Published.Contains(name))
        {
            return mayResume ? "Resume it on that host" : "Cut its power, and start it again";
        }
        var word = Shell.Guest(name, uuid.Value);
        return mayResume ? $"Resume it with 'spm guest start {word} --on {Shell.Word(Self)}'" : RestartAdvice(word);
    }

    void Note(WarningReply warning, string kindOfPause, string what)
    {
        var kind = warning.Code == ProblemCode.GuestPaused ? kindOfPause : EventKind.GuestState;
        host.Node().History.Note(PoolEvent.Of(kind, $"guest '{warning.Guest}' {what}") with { Guest = warning.Guest });
    }
}
