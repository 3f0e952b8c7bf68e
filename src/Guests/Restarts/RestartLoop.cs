namespace OvirtSpm.Guests.Restarts;

/// <summary>The SPM's search for guests that are not as they are wanted. It starts those that it may, and reports the others.</summary>
/// <remarks>A guest goes down only with a change of a host or of its record, so an idle pool is not surveyed.</remarks>
sealed class RestartLoop(LiveHost host, DefinitionStore store, HostSilence silence, RestartSurvey survey)
{
    static readonly TimeSpan Urgent = TimeSpan.FromSeconds(2), Usual = TimeSpan.FromSeconds(15), Idle = TimeSpan.FromMinutes(10);

    static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    /// <summary>A fence, the revocation of NFS locks, or a rebooted host's release of its disks follows within this time.</summary>
    static readonly TimeSpan Aftermath = TimeSpan.FromMinutes(3);

    readonly StateEvents events = new(host);

    /// <summary>When each run was first found not to be as it is wanted.</summary>
    Dictionary<Guid, long> downSince = [];
    string? signature;
    long changedAt, surveyedAt, troubledAt;
    bool hasWantedGuests;
    Task lastRound = Task.CompletedTask;

    /// <summary>The pool waits to start a guest, or its host is silent. Such a host may go off without a change on the storage.</summary>
    bool isUrgent;

    public IReadOnlyList<WarningReply> Warnings { get; private set; } = [];

    /// <summary>Call this every second.</summary>
    public async Task StepAsync()
    {
        if (host.Leader() is not LeaderRoute.Here)
        {
            (signature, downSince, Warnings, lastRound) = (null, [], [], Task.CompletedTask);
            events.FormerSpm = (host.Leader() as LeaderRoute.There)?.HostId ?? events.FormerSpm;
            return;
        }
        if (silence.SteadyFor == TimeSpan.Zero)
        {
            // While the SPM's own storage fails, every host seems silent.
            return;
        }
        var current = $"{(await silence.ReadAsync()).Signature} {SignatureOfGuests()}";
        if (current != signature)
        {
            (signature, hasWantedGuests) = (current, true);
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
            lastRound = RunRoundsAsync();
            await lastRound;
        }
        finally
        {
            surveyedAt = host.Clock.GetTimestamp();
        }
    }

    /// <summary>A host that changes such a record tells the SPM. If that is lost, the node's next scan finds the change.</summary>
    string SignatureOfGuests()
    {
        var unsettled = store.Seen.Where(guest => guest.Record is { Down: not null } or { IsStopWanted: true, IsRunning: true });
        return string.Join(',', unsettled.Select(guest => $"{guest.Record!.Run} {guest.Record.Down}").Order(StringComparer.Ordinal));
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
        return hasWantedGuests && host.Clock.GetElapsedTime(troubledAt) < Aftermath ? Usual : Idle;
    }

    async Task RunRoundsAsync()
    {
        var began = host.Clock.GetTimestamp();
        List<string> unread = [];
        var (site, waiting, hasFenced) = await RunRoundAsync(unread);
        if (hasFenced)
        {
            (site, waiting, _) = await RunRoundAsync(unread);
        }
        hasWantedGuests = site.Guests.Count > 0;
        var exposed = site.Guests.Where(guest => guest.IsOpen && site.Find(guest.Host) is { Presence: not Presence.Renewing }).ToList();
        isUrgent = exposed.Exists(guest => guest.IsStartedByPool && site.Find(guest.Host)!.Presence == Presence.Silent)
            || waiting.Exists(decision => decision.Guest.IsStartedByPool);
        if (exposed is not [] || waiting is not [])
        {
            troubledAt = host.Clock.GetTimestamp();
        }
        // The records and the disks are not read at one instant, so a guest that has just stopped can seem down once.
        var confirmed = waiting.Where(decision => downSince.ContainsKey(decision.Guest.Run));
        var warnings = confirmed.Select(decision => GuestWarnings.Of(decision, site)).OfType<WarningReply>().ToList();
        warnings.Except(Warnings).ToList().ForEach(warning => host.Log.Warn(warning.Text));
        Warnings = warnings;
        var runs = waiting.Select(decision => decision.Guest.Run).Distinct();
        downSince = runs.ToDictionary(run => run, run => downSince.GetValueOrDefault(run, began));
        if (unread is [var first, ..])
        {
            throw Refusal.Unavailable(first);
        }
    }

    async Task<(RestartSite Site, List<RestartDecision> Waiting, bool HasFenced)> RunRoundAsync(List<string> unread)
    {
        var site = await survey.ReadAsync(unread);
        site = site with { Guests = [.. site.Guests.Select(guest => guest with { DownFor = DownFor(guest) })] };
        events.Record(site);
        var round = new RestartRound(site, survey.NodeOf);
        var waiting = await round.RunAsync();
        return (site, waiting, round.HasFenced);
    }

    TimeSpan DownFor(WantedGuest guest) => downSince.TryGetValue(guest.Run, out var since) ? host.Clock.GetElapsedTime(since) : default;
}
