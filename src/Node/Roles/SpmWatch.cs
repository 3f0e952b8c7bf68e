using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

enum SpmCondition
{
    /// <summary>There is no sign that the SPM's term has ended.</summary>
    Stays,

    /// <summary>The SPM has released its host id, or its node has restarted.</summary>
    HasLeft,

    /// <summary>The SPM has stopped renewing during a term that allows quick takeover, so it may be deposed.</summary>
    Suspected,
}

/// <summary>Polls the SPM's host id on a follower, to detect a restart or silence sooner than the renewals would.</summary>
sealed class SpmWatch(Membership membership, TimeProvider clock)
{
    readonly Suspicion suspicion = new();
    TermRecord? term;

    /// <summary>At the last poll, the SPM's term was open, so it may be deposed.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>The SPM of an open term has not renewed since the poll before.</summary>
    public bool IsSilent { get; private set; }

    /// <param name="askedAt">The time just before the lease was read.</param>
    public async Task<SpmCondition> PollAsync(LeaderView seen, TimeSpan askedAt)
    {
        IsOpen &= seen is { IsFree: false } && seen.LeaseVersion == term?.Epoch;
        var isOthers = seen is { IsReadable: true, IsFree: false } && seen.OwnerId != membership.Identity.HostId;
        var owner = isOthers ? await membership.Keeper!.PeekAsync(seen.OwnerId) : null;
        var silence = suspicion.Observe(owner is null ? null : (seen.LeaseVersion, owner.Timestamp), askedAt, clock.GetElapsedTime(0));
        IsSilent = IsOpen && silence > RolePace.OpenPoll;
        if (owner is null || owner.Timestamp == 0 || owner.OwnerGeneration != seen.Generation)
        {
            return owner is null ? SpmCondition.Stays : SpmCondition.HasLeft;
        }
        try
        {
            // An open SPM renews every second, so read the term sector only shortly after a renewal. That saves reads in a closed term.
            if (!IsOpen && silence < TimeSpan.FromSeconds(TermRecord.MinTimeoutSeconds))
            {
                term = (await membership.Terms.ReadAsync()).Record;
                IsOpen = term is { IsOpen: true } && term.Epoch == seen.LeaseVersion;
            }
            return IsOpen && silence >= TimeSpan.FromSeconds(term!.TimeoutSeconds)
                && await membership.Terms.FindObstacleAsync(seen.OwnerId, afresh: true) is null
                ? SpmCondition.Suspected : SpmCondition.Stays;
        }
        catch (IOException)
        {
            // Lease renewals decide whether the storage has failed.
            return SpmCondition.Stays;
        }
    }
}
