namespace OvirtSpm.Health;

/// <summary>Which problem codes belong to one incident, so that it causes few announcements and ends only once.</summary>
static class Incidents
{
    /// <summary>While one of the first codes lasts, the end of the second ones is not announced.</summary>
    static readonly (string[] Lasting, string[] Held)[] kinds =
    [
        (
            [
                ProblemCode.NoSpm, ProblemCode.HostLost, ProblemCode.HostLostWithDisks, ProblemCode.NodeStopped, ProblemCode.NoHostId,
                ProblemCode.Unchecked, ProblemCode.HostWithdrawn,
            ],
            [
                ProblemCode.NoSpm, ProblemCode.NoSuccessor, ProblemCode.HostLostWithDisks, ProblemCode.Unchecked, ProblemCode.Unreachable,
                ProblemCode.Election, ProblemCode.InterimSpm, ProblemCode.FencingFailed, ProblemCode.ExtendRefused, ProblemCode.GuestPaused,
            ]),
        ([ProblemCode.BackupFailed, ProblemCode.BackupOverdue], [ProblemCode.BackupFailed, ProblemCode.BackupOverdue]),
    ];

    /// <summary>The codes whose announcement about a host makes that of this code needless.</summary>
    public static string[] CausesOf(string code) => code switch
    {
        ProblemCode.HostLost => [ProblemCode.HostLostWithDisks],
        ProblemCode.NoSuccessor => [ProblemCode.HostLost, ProblemCode.HostLostWithDisks, ProblemCode.NodeStopped],
        ProblemCode.BackupOverdue => [ProblemCode.BackupFailed],
        _ => [],
    };

    /// <param name="current">The codes that count for the verdict now.</param>
    /// <remarks>While the storage is reverted, the verdict shows no other problem.</remarks>
    public static bool Continues(string code, IReadOnlyList<string> current) =>
        current.Contains(ProblemCode.StorageReverted) || kinds.Any(kind => kind.Held.Contains(code) && kind.Lasting.Any(current.Contains));

    /// <summary>A host that has died looks unreachable, and its successor is an interim one, until the host is known to be lost.</summary>
    public static bool MayBeFailover(ProblemMark mark, PoolState pool)
    {
        if (mark.Severity == Severity.Critical)
        {
            return false;
        }
        var isUnreachable = pool.Members.Any(host => pool.ConditionOf(host) == HostCondition.Unreachable);
        var isSymptom = mark.Code is ProblemCode.Unchecked or ProblemCode.Unreachable or ProblemCode.Election;
        return mark.Code == ProblemCode.InterimSpm || (isSymptom && isUnreachable);
    }

    /// <summary>Whether problems may have vanished from the verdict only because the host that knows of them is absent.</summary>
    /// <param name="hosts">The hosts that the problems concerned; null if another host has announced them.</param>
    public static bool MayBeHidden(string code, IReadOnlySet<string>? hosts, PoolState pool)
    {
        if (code is ProblemCode.NoSpm or ProblemCode.NoSuccessor or ProblemCode.HostLostWithDisks or ProblemCode.Unchecked)
        {
            return false;
        }
        if (code is ProblemCode.BackupOverdue or ProblemCode.BackupMissing && BackupProblems.AreUncertain(pool))
        {
            return true;
        }
        if (hosts is { Count: 0 })
        {
            // Only the SPM reports the problems that name no host.
            return !pool.Reports.Exists(report => report.Leads);
        }
        return pool.Absent.Any(host => hosts?.Contains(pool.NameOf(host)) != false);
    }
}
