namespace OvirtSpm.Node.Roles;

/// <summary>How many other hosts this host reaches, and whether another host reaches more.</summary>
/// <remarks>
/// Each host publishes its count on the LUN, and republishes it while any host is unreachable. Old reports are ignored: the host may have
/// died since, or the same switch failure may have isolated it too.
/// </remarks>
/// <param name="Others">The number of other live hosts with an address.</param>
/// <param name="Reached">How many of them have not failed a probe of this host.</param>
/// <param name="MostReachedElsewhere">The highest count recently published by a host that may become SPM; 0 if there is none.</param>
sealed record NetworkView(int Others, int Reached, int MostReachedElsewhere)
{
    /// <summary>
    /// How often a host republishes its count while it knows of any unreachable host. A decrease is published immediately.
    /// </summary>
    public static readonly TimeSpan PublishEvery = TimeSpan.FromSeconds(3);

    /// <summary>How often a host reads the reports while it <see cref="PeerReach.NeedsReports"/>.</summary>
    public static readonly TimeSpan ReadEvery = TimeSpan.FromSeconds(1);

    /// <summary>Older reports are ignored. The limit covers two publication intervals.</summary>
    public static readonly TimeSpan MaxReportAge = TimeSpan.FromSeconds(7);

    /// <summary>When the oldest of the probes started by which a host counts as unreached; null if all are reached.</summary>
    public TimeSpan? ProbedAt { get; init; }

    public static NetworkView Of(IReadOnlyCollection<SeenHost> others) => new(
        others.Count, others.Count(other => other.IsReached),
        others.Where(other => other.MayLead && other.ReportAge < MaxReportAge).Select(other => other.Reaches).DefaultIfEmpty().Max());
}

/// <summary>Another live host that has an address.</summary>
/// <param name="MayLead">The host is not in maintenance.</param>
/// <param name="Reaches">The number of hosts that it reports reaching.</param>
/// <param name="ReportAge">The maximum age of that report, by this host's clock (see <see cref="NetworkReports"/>).</param>
readonly record struct SeenHost(bool IsReached, bool MayLead, int Reaches, TimeSpan ReportAge);
