using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

/// <summary>Decides when an SPM should step down without a handover request. Each term has its own instance.</summary>
/// <remarks>
/// A failed handover is retried after <see cref="RetryInterval"/>, in case a host has become ready. Until then the SPM keeps serving,
/// because a
/// slow SPM is better than none.
/// </remarks>
/// <param name="pollInterval">How often the SPM checks its lease for a request record.</param>
sealed class StepDownReasons(TimeSpan termBeganAt, TimeSpan pollInterval)
{
    public static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    TimeSpan polledAt = termBeganAt;
    TimeSpan? triedAt;

    /// <summary>Whether the SPM wanted to step down at the last call of <see cref="Next"/>.</summary>
    public bool HasReason { get; private set; }

    public bool IsPollDue(TimeSpan now)
    {
        if (now - polledAt < pollInterval)
        {
            return false;
        }
        polledAt = now;
        return true;
    }

    public HandOverOrder? Next(TimeSpan now, LeaderView? seen, ulong epoch, HostPreferences preferences, string? healthProblem)
    {
        // A sanlock request record names a version above the current one, so the next acquisition makes it obsolete.
        var why = seen?.Request is { Mode: not 0 } request && seen.LeaseVersion == epoch && request.LeaseVersion > epoch
                ? "the lease was requested through a request record"
            : preferences.Maintenance ? "this host is in maintenance"
            : healthProblem;
        HasReason = why is not null;
        if (why is null || now - triedAt < RetryInterval)
        {
            return null;
        }
        triedAt = now;
        return new HandOverOrder(null, why);
    }
}
