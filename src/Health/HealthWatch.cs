using OvirtSpm.Coordination;

namespace OvirtSpm.Health;

/// <summary>Judges the pool's health periodically, for the metric, the event log and the hooks.</summary>
/// <remarks>
/// One host does this for the pool: the SPM or, while none answers, the host with the lowest host id among those that do. Only the
/// first few live host ids on the storage can be that deputy, so that slow answers cannot make all hosts survey each other.
/// </remarks>
/// <param name="notify">Runs the hooks, and returns their failures.</param>
sealed class HealthWatch(
    IPoolSource pool, Action<PoolEvent> record, Func<Announcement, Task<IReadOnlyList<string>>> notify, TimeProvider clock)
{
    const int Deputies = 3;

    static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>A large pool is surveyed more rarely, so that the reporter's cost stays the same.</summary>
    static readonly TimeSpan IntervalPerHost = TimeSpan.FromMilliseconds(250);

    /// <summary>Nobody waits for it, and a new SPM's handshakes for it must not delay the extends.</summary>
    readonly HealthSurvey survey = new(pool, clock, volumesLast: TimeSpan.FromMinutes(1)) { AtOnce = 4, ReadsGuests = true };
    readonly Dictionary<string, string> titles = [];
    TimeSpan interval = Interval;
    Announcements announcements = new();
    long? reportsSince;
    bool hasAdopted;

    /// <summary>The last verdict; null while another host reports for the pool.</summary>
    public HealthReply? Last { get; private set; }

    /// <summary>The guests at the last verdict; null also if their records could not be read.</summary>
    public IReadOnlyList<DefinitionReply>? Guests { get; private set; }

    /// <remarks>Storage or a hook may hang, and must not delay the node's exit.</remarks>
    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("health checks", () => Last is null ? Interval / 3 : interval, () => StepAsync().WaitAsync(stop), stop);

    public async Task StepAsync()
    {
        var own = pool.Own();
        var state = MayReport(own) && !await DefersAsync(own) ? await survey.ReadAsync() : null;
        if (state is null || ReporterOf(state) != state.Own.Status.HostId)
        {
            Resign();
            return;
        }
        Last = ProblemList.Of(state);
        Guests = state.HasRecords ? GuestVerdict.AllOf(state) : null;
        interval = TimeSpan.FromTicks(Math.Max(Interval.Ticks, state.Answers.Count * IntervalPerHost.Ticks));
        reportsSince ??= clock.GetTimestamp();
        // Wait until the former reporter's last events have reached the log. Nothing is announced before then.
        if (!hasAdopted && clock.GetElapsedTime(reportsSince.Value) >= Announcements.Settle)
        {
            announcements.Adopt(await ReadMarksAsync());
            hasAdopted = true;
        }
        foreach (var announcement in announcements.Step(Last, state, clock.GetElapsedTime(0)))
        {
            await AnnounceAsync(announcement);
        }
    }

    static bool MayReport(HostReport own)
    {
        var status = own.Status;
        if (!IsAble(status))
        {
            return false;
        }
        return own.Leads || status.LeaderId is null || status.VacantSeconds is not null || status.LeaseMarginSeconds <= 0
            || PoolState.IsSpmLate(status);
    }

    /// <summary>Finds a host that reports instead. Otherwise every host would survey every other while the SPM is late.</summary>
    async Task<bool> DefersAsync(HostReport own)
    {
        if (own.Leads || Last is not null)
        {
            return false;
        }
        var (self, spm) = (own.Status.HostId, own.Status.LeaderId);
        var rivals = pool.KnownHosts().Where(host => host.MayAnswer() && host.HostId != self).ToList();
        if (rivals.Count(host => host.HostId < self && host.HostId != spm && host.Fenced != true) >= Deputies)
        {
            return true;
        }
        foreach (var host in rivals.Where(host => host.HostId < self || host.HostId == spm).OrderBy(host => host.HostId))
        {
            if (await StatusOfAsync(host) is { } status && IsAble(status) && (host.HostId < self || HostReport.IsLeading(status)))
            {
                return true;
            }
        }
        return false;
    }

    async Task<StatusReply?> StatusOfAsync(HostReply host)
    {
        try
        {
            return await pool.StatusAsync(host).WaitAsync(HostAnswer.Timeout, clock);
        }
        catch (Exception silent) when (Defects.IsExpected(silent))
        {
            return null;
        }
    }

    static bool IsAble(StatusReply status) => PoolState.ConditionOf(status) != HostCondition.Restarting;

    static int ReporterOf(PoolState state)
    {
        var able = state.Reports.FindAll(report => IsAble(report.Status));
        return (able.Find(report => report.Leads) ?? able.MinBy(report => report.Status.HostId) ?? state.Own).Status.HostId;
    }

    void Resign()
    {
        (Last, Guests) = (null, null);
        reportsSince = null;
        hasAdopted = false;
        announcements = new Announcements();
    }

    async Task<IEnumerable<ProblemMark>> ReadMarksAsync()
    {
        try
        {
            var events = await pool.EventsAsync(new EventsRequest(Kind: EventKind.Health));
            return events.Select(one => one.Problem).OfType<ProblemMark>();
        }
        catch (Exception unread) when (Defects.IsExpected(unread))
        {
            // It is better to announce a problem twice than not at all.
            return [];
        }
    }

    async Task AnnounceAsync(Announcement announcement)
    {
        var mark = announcement.Mark;
        var title = string.Join("; ", announcement.Problems.Select(problem => problem.Title).Distinct().Take(3));
        var text = $"{mark.Severity}: {title}";
        if (announcement.Problems is [])
        {
            text = titles.TryGetValue(mark.Code, out title) ? $"the problem \"{title}\" has ended" : $"the problem '{mark.Code}' has ended";
        }
        else
        {
            titles[mark.Code] = title;
        }
        var failures = mark.Severity == Severity.Note ? ["A related problem lasts"] : await notify(announcement);
        record(PoolEvent.Of(EventKind.Health, string.Join(". ", failures.Prepend(text))) with { Problem = mark });
    }
}
