namespace OvirtSpm.Node.Roles;

/// <summary>What messaging suggests about another host. Akka sends heartbeats to about nine hosts, and gossips about the rest.</summary>
enum HostHint
{
    /// <summary>It answers this host's heartbeats.</summary>
    Answering,

    /// <summary>It is outside this host's sample, and no gossip speaks against it.</summary>
    Unsuspected,

    /// <summary>Gossip calls it unreachable, or it is not a member of this host's mesh.</summary>
    Doubted,

    /// <summary>It no longer answers this host's heartbeats.</summary>
    Missed,
}

enum ProbeResult
{
    Reached,

    /// <summary>The host accepts a connection, but cannot connect to this one, the SPM.</summary>
    OneWay,

    Failed,
}

/// <summary>R32: decides by direct probes which hosts this one reaches. Hints only start probes, so a healthy pool makes none.</summary>
/// <remarks>
/// A probe that is not answered at once starts one for every host, because a sample may show only a part of a split. While nothing changes,
/// only the SPM keeps probing all suspects. The other hosts take a few at a time, or the pool's probes would grow with its size squared.
/// </remarks>
/// <param name="probe">Connects to a host's API port. If the flag is set, that host must also connect back.</param>
sealed class HostProbes(Func<int, bool, Task<ProbeResult>> probe)
{
    /// <summary>How many probes a host other than the SPM starts in one step, apart from those that a change calls for.</summary>
    const int RoutineProbesPerStep = 2;

    static readonly TimeSpan MissedInterval = TimeSpan.FromSeconds(2), DoubtedInterval = TimeSpan.FromSeconds(5);

    readonly Dictionary<int, Probed> hosts = [];
    TimeSpan? surveyedAt;
    bool needsSurvey, hadOneWayHost;

    /// <summary>
    /// The count to publish. It leaves out the hosts whose answer is overdue, so that an even split never shows one side as larger.
    /// </summary>
    public int Answering => hosts.Values.Count(host => host.Result != ProbeResult.Failed && !host.IsOverdue);

    /// <summary>Probes of all hosts have only just started, or are about to, so <see cref="Answering"/> may be too high.</summary>
    public bool IsSurveying { get; private set; }

    public bool HasFailed(int host) => hosts.GetValueOrDefault(host)?.Result == ProbeResult.Failed;

    /// <summary>Whether the host can send its requests to this one.</summary>
    public bool IsReached(int host) =>
        hosts[host] is { Result: ProbeResult.Reached } or { Result: ProbeResult.OneWay, Hint: HostHint.Answering };

    /// <summary>Takes the results of the probes that have completed, and starts those that are due.</summary>
    /// <param name="hints">For every other live host with a messaging address.</param>
    public void Step(TimeSpan now, IReadOnlyDictionary<int, HostHint> hints, bool isSpm)
    {
        foreach (var gone in hosts.Keys.Where(id => !hints.ContainsKey(id)).ToList())
        {
            hosts.Remove(gone);
        }
        var failed = hosts.Values.Where(host => host.Result == ProbeResult.Failed).ToList();
        foreach (var (id, hint) in hints)
        {
            var host = hosts.TryGetValue(id, out var known) ? known : hosts[id] = new Probed();
            host.IsUrgent |= hint != host.Hint && hint == (host.Result == ProbeResult.Failed ? HostHint.Answering : HostHint.Missed);
            host.Hint = hint;
            needsSurvey |= host.TakeResult() && !(host.StartedAt <= surveyedAt);
        }
        // One host that answers again may be the first of a whole side.
        if (failed.RemoveAll(host => host.Result != ProbeResult.Failed) > 0)
        {
            failed.ForEach(host => host.IsUrgent = true);
        }
        // A firewall may block only the connections to the SPM, also from hosts that have yet to join. Every host must then connect back.
        var hasOneWayHost = hosts.Values.Any(host => host is { Result: ProbeResult.OneWay, IsSuspect: true });
        needsSurvey |= hasOneWayHost && !hadOneWayHost;
        hadOneWayHost = hasOneWayHost;
        var surveys = needsSurvey && !(now - surveyedAt < MissedInterval);
        IsSurveying = needsSurvey;
        if (surveys)
        {
            (surveyedAt, needsSurvey) = (now, false);
        }
        var due = hosts.Where(one => one.Value.Running is null && (surveys || one.Value.IsDue(now))).OrderBy(one => one.Value.StartedAt);
        var routine = 0;
        foreach (var (id, host) in due)
        {
            if (surveys || isSpm || host.IsUrgent || ++routine <= RoutineProbesPerStep)
            {
                (host.StartedAt, host.IsUrgent) = (now, false);
                host.Running = probe(id, isSpm && (hasOneWayHost || host.IsSuspect));
            }
        }
    }

    sealed class Probed
    {
        public HostHint Hint { get; set; }

        public bool IsSuspect => Hint is HostHint.Missed or HostHint.Doubted;

        public ProbeResult Result { get; private set; }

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
                (Result, Running) = (completed.GetAwaiter().GetResult(), null);
            }
            var isFailing = Result == ProbeResult.Failed || IsOverdue;
            return before == ProbeResult.Reached && isFailing && !wasOverdue;
        }

        public bool IsDue(TimeSpan now)
        {
            if (Result != ProbeResult.Reached || Hint == HostHint.Missed)
            {
                return !(now - StartedAt < MissedInterval);
            }
            return Hint == HostHint.Doubted && !(now - StartedAt < DoubtedInterval);
        }
    }
}
