using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;

namespace OvirtSpm.Health;

/// <summary>All that a verdict depends on.</summary>
/// <param name="Own">The report of the node that has collected the state.</param>
/// <param name="Answers">The answers of the other hosts, by host id.</param>
sealed record PoolState(HostReport Own, IReadOnlyList<HostReply> Hosts, IReadOnlyDictionary<int, HostAnswer> Answers, DateTimeOffset Now)
{
    /// <summary>Null if the volumes were not read.</summary>
    public DiskIndex? Disks { get; init; }

    /// <summary>The registered guests. Empty if they were not read.</summary>
    public IReadOnlyList<DefinitionReply> Records { get; init; } = [];

    public bool HasRecords { get; init; }

    /// <summary>The last reports of the hosts that do not answer, as far as this node remembers them.</summary>
    public IReadOnlyList<HostReport> Lost { get; init; } = [];

    /// <summary>What could not be read, such as "the volumes", and why.</summary>
    public IReadOnlyDictionary<string, string> Unread { get; init; } = new Dictionary<string, string>();

    /// <summary>The survey was cut short, so some hosts or volumes may not have been checked.</summary>
    public bool IsPartial { get; init; }

    public VolumeNames Names => Disks?.Names ?? VolumeNames.None;

    public bool IsLocal => Own.Status.Kind is not ("block" or "file");

    /// <summary>The reports of all hosts that have answered, this node's first.</summary>
    public List<HostReport> Reports =>
    [
        Own,
        .. Answers.Where(one => one.Key != Own.Status.HostId).OrderBy(one => one.Key).Select(one => one.Value.Report).OfType<HostReport>(),
    ];

    /// <summary>The hosts that run a node or have run one.</summary>
    public IEnumerable<HostReply> Members => Hosts.Where(host =>
        host.Kind != "other" && OfflineHostIds.IsListed(host) && !HostRemoval.IsHolder(host.Name));

    /// <summary>The members that have given no report, or only that of a starting node. What they know is unknown.</summary>
    public IEnumerable<HostReply> Absent =>
        Members.Where(host => ConditionOf(host) is not (HostCondition.Running or HostCondition.WithoutHostId));

    /// <summary>The time that a node needs to restart, and this one to notice it, or that an election may take.</summary>
    public double GraceSeconds => 30 + (2 * Own.Status.IoTimeoutSeconds);

    /// <summary>Some host is about to return or does not answer, so its problems may be missing.</summary>
    public bool IsIncomplete =>
        IsPartial || Unread.Count > 0 || IsNewcomer
        || Members.Any(host => ConditionOf(host) is HostCondition.Restarting or HostCondition.Unreachable);

    /// <summary>Other hosts accept this node only after their next renewal. Until then, their silence proves nothing.</summary>
    bool IsNewcomer =>
        ConditionOf(Own.Status) == HostCondition.Restarting || Own.Status.JoinedSeconds < (2 * Own.Status.IoTimeoutSeconds) + 5
        || IsAdoptingVolumes;

    /// <summary>This node holds its host id, but has not finished its first join.</summary>
    bool IsAdoptingVolumes => Own.Status is { LeaseMarginSeconds: > 0, RestartingSeconds: not null, JoinedSeconds: null };

    /// <summary>Until a joining host has written its record, it is listed by the name of its lease, which ends with a hash.</summary>
    public string NameOf(HostReply host)
    {
        if (host.HostId == Own.Status.HostId)
        {
            return Own.Status.Name;
        }
        return host.Url is null && HostIdentity.IsLeaseName(host.Name) ? host.Name[..host.Name.LastIndexOf('.')] : host.Name;
    }

    /// <summary>A node that has changed its host id leaves its name on the former one.</summary>
    public HostReply? Find(string? name) => Hosts.Where(host => host.Name == name).MinBy(ConditionOf);

    /// <summary>R65: the SPM reports that, and so does the host itself.</summary>
    public bool HasWithdrawn(int host) =>
        Reports.Exists(report => report.Warnings.Any(warning => warning.Code == ProblemCode.HostWithdrawn && warning.HostId == host));

    public HostAnswer? AnswerOf(HostReply host) =>
        host.HostId == Own.Status.HostId ? new HostAnswer(Own, null) : Answers.GetValueOrDefault(host.HostId);

    public HostCondition ConditionOf(HostReply host)
    {
        var answer = AnswerOf(host);
        if (answer?.Report is { Status: var status })
        {
            return ConditionOf(status);
        }
        if (host.State == "free" || host.Kind == "left")
        {
            return host.SinceSeconds < GraceSeconds ? HostCondition.Restarting : HostCondition.Stopped;
        }
        if (host.State is "fail" or "dead" || host.Fenced == true || host.IsOff)
        {
            return HostCondition.Lost;
        }
        if (IsNewcomer && (answer is { HasLeft: false } || answer is null && host.State == "unknown"))
        {
            return HostCondition.Unknown;
        }
        if (host.Kind == "joining" || answer is { HasLeft: true } or { IsJoining: true })
        {
            return HostCondition.Restarting;
        }
        return answer is null ? HostCondition.Running : HostCondition.Unreachable;
    }

    public static bool IsSpmLate(StatusReply status) =>
        status.LeaderSilentSeconds > LeaseTiming.LateAfter(TimeSpan.FromSeconds(status.IoTimeoutSeconds)).TotalSeconds;

    public static HostCondition ConditionOf(StatusReply status)
    {
        if (status.LeaseMarginSeconds > 0)
        {
            return HostCondition.Running;
        }
        // A join waits at most as long as a failover.
        var isRestarting = status.RestartingSeconds < status.FailoverBoundSeconds + 30;
        return isRestarting ? HostCondition.Restarting : HostCondition.WithoutHostId;
    }
}

enum HostCondition
{
    Running,

    /// <summary>Its node is starting, or has only just stopped.</summary>
    Restarting,

    /// <summary>It has not answered this node, which has only just started.</summary>
    Unknown,

    /// <summary>It holds its host id, but its node does not answer.</summary>
    Unreachable,

    /// <summary>Its node answers, but cannot renew or acquire the host id.</summary>
    WithoutHostId,

    /// <summary>It no longer renews its host id.</summary>
    Lost,

    /// <summary>Its node has released the host id.</summary>
    Stopped,
}
