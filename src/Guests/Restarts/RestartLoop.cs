using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Live;

namespace OvirtSpm.Guests.Restarts;

/// <summary>The SPM's search for guests that are down. It restarts the marked ones, and reports the others.</summary>
/// <remarks>Only a change of a host interrupts a guest, so an idle pool is not surveyed.</remarks>
sealed class RestartLoop(LiveHost host, HostSilence silence, RestartSurvey survey)
{
    static readonly TimeSpan Urgent = TimeSpan.FromSeconds(2), Usual = TimeSpan.FromSeconds(15), Idle = TimeSpan.FromMinutes(10);

    static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    /// <summary>A fence, the revocation of NFS locks, or a rebooted host's release of its disks follows within this time.</summary>
    static readonly TimeSpan Aftermath = TimeSpan.FromMinutes(3);

    /// <summary>When each run was first found down.</summary>
    Dictionary<Guid, long> downSince = [];
    string? signature;
    long changedAt, surveyedAt, troubledAt;
    bool hasOpenRuns;
    Task lastRound = Task.CompletedTask;

    /// <summary>A marked guest is down, or its host is silent. Such a host may stop answering without any change on the storage.</summary>
    bool isUrgent;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    /// <summary>Call this every second.</summary>
    public async Task StepAsync()
    {
        if (host.Leader() is not LeaderRoute.Here)
        {
            (signature, downSince, Warnings, lastRound) = (null, [], [], Task.CompletedTask);
            return;
        }
        if (silence.SteadyFor == TimeSpan.Zero)
        {
            // While the SPM's own storage fails, every host seems silent.
            return;
        }
        var (_, current) = await silence.ReadAsync();
        if (current != signature)
        {
            (signature, hasOpenRuns) = (current, true);
            changedAt = troubledAt = host.Clock.GetTimestamp();
        }
        else if (host.Clock.GetElapsedTime(surveyedAt) < Interval())
        {
            // A failure lasts until a round succeeds.
            await lastRound;
            return;
        }
        try
        {
            lastRound = RunRoundAsync();
            await lastRound;
        }
        finally
        {
            surveyedAt = host.Clock.GetTimestamp();
        }
    }

    static WarningReply WarningOf(WaitingGuest guest)
    {
        var run = guest.Run;
        var text = run.IsMarked
            ? $"guest '{run.Name}' is down after a failure of '{run.Host}', and is not restarted now: {guest.Why!.TrimEnd('.')}"
            : $"guest '{run.Name}' was interrupted by a failure of '{run.Host}', and is still off";
        var needsStart = !run.IsMarked || RestartAttempt.AreExhausted(run.Attempts);
        var advice = needsStart ? $". Start it with 'spm guest start {Shell.Word(run.Name)}'" : "";
        return new(run.IsMarked ? WarningReply.Bad : WarningReply.Care, text + advice)
        {
            Code = ProblemCode.GuestInterrupted, Guest = run.Name,
        };
    }

    TimeSpan Interval()
    {
        if (isUrgent && host.Clock.GetElapsedTime(changedAt) < Aftermath)
        {
            return Urgent;
        }
        if (!lastRound.IsCompletedSuccessfully)
        {
            return Retry;
        }
        return hasOpenRuns && host.Clock.GetElapsedTime(troubledAt) < Aftermath ? Usual : Idle;
    }

    async Task RunRoundAsync()
    {
        var began = host.Clock.GetTimestamp();
        List<string> unread = [];
        var site = await survey.ReadAsync(unread);
        hasOpenRuns = site.Runs.Count > 0;
        using var round = new RestartRound(
            site, survey.NodeOf, run => host.Clock.GetElapsedTime(downSince.GetValueOrDefault(run.Id, began)));
        var waiting = await round.RunAsync();
        var troubled = site.Runs.Where(run => site.Find(run.Host)?.Presence == Presence.Silent).Concat(waiting.Select(guest => guest.Run));
        isUrgent = troubled.Any(run => run.IsMarked);
        troubledAt = troubled.Any() ? host.Clock.GetTimestamp() : troubledAt;
        // The records and the disks are not read at one instant, so a guest that has just stopped can seem down once.
        var confirmed = waiting.Where(guest => guest.Why is not null && downSince.ContainsKey(guest.Run.Id));
        var warnings = confirmed.Select(WarningOf).ToList();
        warnings.Except(Warnings).ToList().ForEach(warning => host.Log.Warn(warning.Text));
        Warnings = warnings;
        var runs = waiting.Select(guest => guest.Run.Id).Distinct();
        downSince = runs.ToDictionary(run => run, run => downSince.GetValueOrDefault(run, began));
        if (unread is [var first, ..])
        {
            throw Refusal.Unavailable(first);
        }
    }
}
