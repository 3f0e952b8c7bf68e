namespace OvirtSpm.Node.Roles;

/// <summary>
/// Tracks the reachability counts that hosts publish on the LUN: when this host's is due, and the maximum age of the others'.
/// </summary>
/// <remarks>The clocks of different hosts are never compared. A report is dated to the last read that did not yet show it.</remarks>
sealed class NetworkReports
{
    readonly Dictionary<int, Report> heard = [];
    (int Reached, TimeSpan At)? published;

    /// <summary>The minimum interval for publishing a higher count in a healthy network, where no host is waiting for it.</summary>
    static readonly TimeSpan HealthyInterval = TimeSpan.FromSeconds(10);

    /// <param name="isWhole">This host reaches all others.</param>
    public bool IsDue(TimeSpan now, int reached, bool isWhole) => published is not { } last || reached < last.Reached
        || (isWhole ? reached != last.Reached && now - last.At >= HealthyInterval : now - last.At >= NetworkView.PublishEvery);

    public void Published(TimeSpan now, int reached) => published = (reached, now);

    /// <param name="sequence">The sequence number of that host's member record.</param>
    public void Read(TimeSpan now, int host, ulong sequence, int reaches)
    {
        var known = heard.TryGetValue(host, out var last);
        heard[host] = known && last.Sequence == sequence ? last with { ReadAt = now } : new Report(sequence, reaches, known ? last.ReadAt : null, now);
    }

    public int? LastCountOf(int host) => heard.TryGetValue(host, out var report) ? report.Reaches : null;

    public SeenHost Of(TimeSpan now, int host, bool isReached, bool mayLead) => heard.TryGetValue(host, out var report) && report.NotBefore is { } notBefore
        ? new SeenHost(isReached, mayLead, report.Reaches, now - notBefore)
        : new SeenHost(isReached, mayLead, 0, TimeSpan.MaxValue);

    /// <param name="NotBefore">The time of the last read that did not show this report; null if the first read already did.</param>
    readonly record struct Report(ulong Sequence, int Reaches, TimeSpan? NotBefore, TimeSpan ReadAt);
}
