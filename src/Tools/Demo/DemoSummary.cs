using System.Text.Json.Serialization;

namespace OvirtSpm.Tools.Demo;

/// <summary>The results of a demo run; the last line of <c>spm demo --json</c>.</summary>
/// <param name="Extends">The total number of extends triggered by QEMU's write thresholds.</param>
/// <param name="ExtendsDuringFailover">
/// The number of extends that overlapped the time from the kill of the SPM to its successor's first durable commit.
/// </param>
/// <param name="LatencyP50Milliseconds">
/// The time from the threshold event until the guest can use the space, excluding extends that overlap the failover.
/// </param>
/// <param name="SlowestWriteMilliseconds">The slowest guest write, including those during the failover.</param>
/// <param name="FailoverSeconds">The time from the SIGKILL to the new SPM's first durable commit.</param>
/// <param name="Verified">The result of each check by an independent tool.</param>
/// <param name="History">The pool's event log, which shows the SPM changes and delayed extends.</param>
/// <param name="Kind"><c>file</c> for a domain in a directory, where disks grow without an extend; absent for a LUN.</param>
/// <param name="Skipped">The checks that this user or machine cannot run, with the reasons; absent if there are none.</param>
public sealed record DemoSummary(
    int Hosts,
    int Extends,
    int ExtendsDuringFailover,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? LatencyP50Milliseconds,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? LatencyMaxMilliseconds,
    long GuestWriteErrors,
    double SlowestWriteMilliseconds,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] double? FailoverSeconds,
    double FailoverBoundSeconds,
    long Commits,
    double RequestsPerCommit,
    IReadOnlyList<VerifiedFact> Verified,
    IReadOnlyList<VerifiedFact>? Skipped = null,
    IReadOnlyList<PoolEvent>? History = null,
    string? Kind = null)
{
    /// <summary>Whether all checks passed. The time of the failover is no check, because it depends on the load of the machine.</summary>
    [JsonIgnore]
    public bool Passed =>
        Verified.Count > 0 && Verified.All(fact => fact.Ok) && GuestWriteErrors == 0 && (Extends > 0 || Kind == "file")
        && FailoverSeconds is not null;
}

/// <param name="Tool">The command that performed the check.</param>
/// <param name="What">What was checked and, unless <paramref name="Ok"/>, what was wrong.</param>
/// <param name="IsMissing">The check was skipped because the tool is not installed.</param>
public sealed record VerifiedFact(string Tool, string What, bool Ok, [property: JsonIgnore] bool IsMissing = false)
{
    public static VerifiedFact Missing(string tool, string package, string what = "") => new(tool, $"{what}it is not installed; install {package}", false, IsMissing: true);
}
