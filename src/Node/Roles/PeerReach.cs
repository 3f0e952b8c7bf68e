namespace OvirtSpm.Node.Roles;

/// <summary>R32: decides by probes alone which hosts this one reaches, whichever transport carries the requests. It does no I/O.</summary>
/// <remarks>
/// Only the SPM and the first few candidates, the <i>surveyors</i>, probe all hosts and publish a count. The other hosts probe only the
/// SPM, so the pool's probes and writes grow no faster than the pool.
/// </remarks>
/// <param name="probe">See <see cref="HostProbes"/>.</param>
sealed class PeerReach(Func<int, bool, Task<ProbeResult>> probe)
{
    readonly HostProbes probes = new(probe);
    readonly NetworkReports reports = new();
    Candidate self;
    List<Candidate> others = [];
    int rank;
    (bool Surveys, int? Spm)? chosenFor;
    (int Spm, TimeSpan Since)? stranded;
    bool surveys, isSpm;

    public NetworkView View { get; private set; } = new(0, 0, 0);

    /// <summary>The time until the next step.</summary>
    public TimeSpan Pause => TimeSpan.FromSeconds(isSpm || !probes.AreAllAnswering ? 0.5 : 1);

    /// <summary>The hosts that this one probes.</summary>
    public IEnumerable<int> Probed => probes.Hosts;

    /// <summary>The reports matter only to a host that may be isolated. The SPM must have read them before it finds that out.</summary>
    public bool NeedsReports => isSpm || (surveys && 2 * probes.Answering < others.Count);

    /// <summary>The count for this host's member record; 0 unless it probes all hosts.</summary>
    public int Count => surveys ? probes.Answering : 0;

    public bool HasFailed(int host) => probes.HasFailed(host);

    /// <inheritdoc cref="HostProbes.ProbedAt"/>
    public TimeSpan? ProbedAt(int host) => probes.ProbedAt(host);

    /// <param name="live">The other hosts that are alive on the storage, and have an address.</param>
    public void List(Candidate own, IEnumerable<Candidate> live)
    {
        var sorted = live.OrderBy(host => host.Scattered).ToList();
        if (own != self || !sorted.SequenceEqual(others))
        {
            (self, others, rank, chosenFor) = (own, sorted, own.RankAmong(sorted), null);
        }
    }

    /// <inheritdoc cref="NetworkReports.Read"/>
    public void Read(TimeSpan now, int host, ulong sequence, int reaches) => reports.Read(now, host, sequence, reaches);

    public bool IsReportDue(TimeSpan now) => !probes.IsSurveying && reports.IsDue(now, Count, isWhole: !surveys || Count == others.Count);

    public void Published(TimeSpan now, int count) => reports.Published(now, count);

    /// <param name="spm">The host id that owns the SPM lease.</param>
    public void Step(TimeSpan now, int? spm)
    {
        isSpm = spm == self.Host;
        var further = FurtherSurveyors(now, spm);
        surveys = isSpm || rank < Candidate.Leading + further;
        if (chosenFor != (surveys, spm))
        {
            chosenFor = (surveys, spm);
            probes.Choose([.. others.Select(host => host.Host).Where(host => surveys || host == spm)]);
        }
        probes.IsRelaxed = !surveys;
        probes.Step(now, isSpm, host => isSpm ? MissesSomeHost(now, host) : host == spm);
        if (!surveys)
        {
            View = new(others.Count, others.Count - probes.Hosts.Count(probes.HasFailed), 0);
            return;
        }
        var unreached = probes.Hosts.Where(host => !probes.IsReached(host));
        View = NetworkView.Of([.. others.Select(host => reports.Of(now, host.Host, probes.IsReached(host.Host), host.MayLead))]) with
        {
            ProbedAt = unreached.Min(probes.ProbedAt),
        };
    }

    /// <summary>The host that it misses may be this one, the SPM.</summary>
    bool MissesSomeHost(TimeSpan now, int host) =>
        reports.Of(now, host, isReached: true, mayLead: true) is { Reaches: > 0 } report
        && report.Reaches < others.Count && report.ReportAge < NetworkView.MaxReportAge;

    /// <summary>
    /// All surveyors may be on the side of an isolated SPM, which then waits for a better report. One more host steps in each second.
    /// </summary>
    int FurtherSurveyors(TimeSpan now, int? spm)
    {
        if (spm is not { } host || !probes.HasFailed(host) || !(2 * reports.LastCountOf(host) < others.Count))
        {
            stranded = null;
            return 0;
        }
        stranded = stranded?.Spm == host ? stranded : (host, now);
        return (int)(now - stranded.Value.Since).TotalSeconds;
    }
}
