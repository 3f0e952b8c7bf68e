namespace OvirtSpm.Node.Roles;

/// <summary>What hosts say on the LUN about how many others they reach: when this one has to, and how old the others' words are at most. Pure.</summary>
/// <remarks>Clocks of two hosts are never compared: a report is as old as the last look that did not show it yet.</remarks>
sealed class NetworkReports
{
    readonly Dictionary<int, Report> heard = [];
    (int Reached, TimeSpan At)? said;

    /// <summary>Before it says that it reaches more in a network that is whole: nobody waits for that.</summary>
    static readonly TimeSpan NoHurry = TimeSpan.FromSeconds(10);

    /// <param name="isWhole">This host misses nobody, and nobody that it reaches tells of anybody missed.</param>
    public bool IsDue(TimeSpan now, int reached, bool isWhole) => said is not { } last || reached < last.Reached
        || (isWhole ? reached != last.Reached && now - last.At >= NoHurry : now - last.At >= NetworkSight.SaidEvery);

    public void Said(TimeSpan now, int reached) => said = (reached, now);

    /// <param name="sequence">Counts what that host wrote.</param>
    public void Read(TimeSpan now, int host, ulong sequence, int reaches)
    {
        var known = heard.TryGetValue(host, out var last);
        heard[host] = known && last.Sequence == sequence ? last with { ReadAt = now } : new Report(sequence, reaches, known ? last.ReadAt : null, now);
    }

    public SeenHost Of(TimeSpan now, int host, bool isReached, bool mayLead) => heard.TryGetValue(host, out var report) && report.NotBefore is { } notBefore
        ? new SeenHost(isReached, mayLead, report.Reaches, now - notBefore)
        : new SeenHost(isReached, mayLead, 0, TimeSpan.MaxValue);

    /// <param name="NotBefore">The last look that did not show it; null: it was there at the first.</param>
    readonly record struct Report(ulong Sequence, int Reaches, TimeSpan? NotBefore, TimeSpan ReadAt);
}
