namespace OvirtSpm.Node.Roles;

enum ProbeResult
{
    Reached,

    /// <summary>The host accepts a connection, but cannot connect to this one, the SPM.</summary>
    OneWay,

    Failed,
}

/// <summary>R32: schedules the probes of some hosts, and keeps their results.</summary>
/// <remarks>
/// While all answer, they are probed in turn at a fixed rate. A probe that is not answered at once starts one for every host, because it
/// may be the first sign of a split. While a split lasts, only the SPM keeps probing the whole other side.
/// </remarks>
/// <param name="probe">Connects to a host's API port. If the flag is set, that host must also connect back.</param>
sealed class HostProbes(Func<int, bool, Task<ProbeResult>> probe)
{
    /// <summary>The shortest interval for a host that answers: three seconds, less the jitter of the steps.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2.75);

    static readonly TimeSpan RelaxedInterval = TimeSpan.FromSeconds(10);
    static readonly TimeSpan FailedInterval = TimeSpan.FromSeconds(2);

    /// <summary>How many probes one step starts in turn: on the SPM of the hosts that answer, and elsewhere of those that do not.</summary>
    const int TurnsPerStep = 2;

    readonly Dictionary<int, Probed> hosts = [];
    TimeSpan? surveyedAt, turnAt;
    bool needsSurvey, hadOneWayHost, hasNewHost;

    /// <summary>
    /// The count to publish. It leaves out the hosts whose answer is overdue, so that an even split never shows one side as larger.
    /// </summary>
    public int Answering => hosts.Values.Count(host => host.Result != ProbeResult.Failed && !host.IsOverdue);

    /// <summary>Probes of all hosts have only just started, or are about to, so <see cref="Answering"/> may be too high.</summary>
    public bool IsSurveying { get; private set; }

    /// <summary>Hosts that answer are probed only every ten seconds.</summary>
    public bool IsRelaxed { get; set; }

    public bool AreAllAnswering => Answering == hosts.Count;

    public IEnumerable<int> Hosts => hosts.Keys;

    public bool HasFailed(int host) => hosts.GetValueOrDefault(host)?.Result == ProbeResult.Failed;

    /// <summary>Whether the host can send its requests to this one, as far as this one knows.</summary>
    public bool IsReached(int host) => hosts.GetValueOrDefault(host) is null or { Result: ProbeResult.Reached };

    /// <summary>When the probe with the last result started; null if there is no result.</summary>
    public TimeSpan? ProbedAt(int host) => hosts.GetValueOrDefault(host)?.ResultAt;

    /// <param name="wanted">The hosts to probe from now on, in the order of their turns.</param>
    public void Choose(IReadOnlyList<int> wanted)
    {
        var hasFailedHost = hosts.Values.Any(host => host.Result == ProbeResult.Failed);
        foreach (var gone in hosts.Keys.Except(wanted).ToList())
        {
            hosts.Remove(gone);
        }
        foreach (var id in wanted)
        {
            // During a split, a new host must not count as reached until its turn comes.
            hasNewHost |= hosts.TryAdd(id, new Probed { IsUrgent = hasFailedHost }) && hasFailedHost;
        }
    }

    /// <summary>Takes the results of the probes that have completed, and starts those that are due.</summary>
    /// <param name="isWatched">The hosts that do not wait for their turn. If this host is the SPM, they must connect back.</param>
    public void Step(TimeSpan now, bool isSpm, Func<int, bool> isWatched)
    {
        TakeResults();
        var surveys = needsSurvey && !(now - surveyedAt < FailedInterval);
        (IsSurveying, hasNewHost) = (needsSurvey || hasNewHost, false);
        if (surveys)
        {
            (surveyedAt, needsSurvey) = (now, false);
        }
        var (turns, retries) = (TurnsPerStep, int.MaxValue);
        if (!isSpm)
        {
            (turns, retries) = (now - turnAt < Interval ? 0 : 1, TurnsPerStep);
        }
        var interval = IsRelaxed ? RelaxedInterval : Interval;
        var due = hosts.Where(one => one.Value.Running is null && (surveys || one.Value.IsDue(now, interval)))
            .OrderBy(one => one.Value.StartedAt);
        foreach (var (id, host) in due)
        {
            var (isReached, isHostWatched) = (host.Result == ProbeResult.Reached, isWatched(id));
            if (!surveys && !host.IsUrgent && !isHostWatched)
            {
                if (isReached && turns > 0)
                {
                    (turns, turnAt) = (turns - 1, now);
                }
                else if (!isReached && retries > 0)
                {
                    retries--;
                }
                else
                {
                    continue;
                }
            }
            (host.StartedAt, host.IsUrgent) = (now, false);
            host.Running = probe(id, isSpm && (hadOneWayHost || isHostWatched));
        }
    }

    void TakeResults()
    {
        var hasReturned = false;
        foreach (var host in hosts.Values)
        {
            var hadFailed = host.Result == ProbeResult.Failed;
            needsSurvey |= host.TakeResult() && !(host.StartedAt <= surveyedAt);
            hasReturned |= hadFailed && host.Result != ProbeResult.Failed;
        }
        // One host that answers again may be the first of a whole side.
        foreach (var host in hosts.Values.Where(host => hasReturned && host.Result == ProbeResult.Failed))
        {
            host.IsUrgent = true;
        }
        // A firewall may block only the connections to the SPM. Every host must then connect back.
        var hasOneWayHost = hosts.Values.Any(host => host.Result == ProbeResult.OneWay);
        needsSurvey |= hasOneWayHost && !hadOneWayHost;
        hadOneWayHost = hasOneWayHost;
    }

    sealed class Probed
    {
        public ProbeResult Result { get; private set; }

        public TimeSpan? ResultAt { get; private set; }

        public Task<ProbeResult>? Running { get; set; }

        public TimeSpan? StartedAt { get; set; }

        /// <summary>Something has changed since the last probe, so the next one does not wait for its turn.</summary>
        public bool IsUrgent { get; set; }

        /// <summary>The running probe was started by an earlier step.</summary>
        public bool IsOverdue { get; private set; }

        /// <returns>Whether this is the first sign that the host is not reached.</returns>
        public bool TakeResult()
        {
            var (before, wasOverdue) = (Result, IsOverdue);
            IsOverdue = Running is { IsCompleted: false };
            if (Running is { IsCompleted: true } completed)
            {
                Running = null;
                (Result, ResultAt) = (completed.GetAwaiter().GetResult(), StartedAt);
            }
            var isFailing = Result == ProbeResult.Failed || IsOverdue;
            return before == ProbeResult.Reached && isFailing && !wasOverdue;
        }

        public bool IsDue(TimeSpan now, TimeSpan interval) =>
            IsUrgent || !(now - StartedAt < (Result == ProbeResult.Reached ? interval : FailedInterval));
    }
}
