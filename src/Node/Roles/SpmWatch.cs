using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

enum SpmCondition
{
    /// <summary>Nothing that this watch can see ends its term.</summary>
    Stays,

    /// <summary>It has released its host id, or its node has restarted.</summary>
    HasLeft,

    /// <summary>Its term is open and it is silent: it may be deposed.</summary>
    Suspected,
}

/// <summary>A follower's watch on the SPM's host id, which notices more than the renewals do, and sooner.</summary>
sealed class SpmWatch(Membership membership, TimeProvider clock)
{
    readonly Suspicion suspicion = new();
    TermRecord? term;

    /// <summary>The SPM of the last look may be deposed.</summary>
    public bool IsOpen { get; private set; }

    /// <param name="askedAt">Before the lease was read.</param>
    public async Task<SpmCondition> LookAsync(LeaderView seen, TimeSpan askedAt)
    {
        IsOpen &= seen is { IsFree: false } && seen.LeaseVersion == term?.Epoch;
        var isOthers = seen is { IsReadable: true, IsFree: false } && seen.OwnerId != membership.Identity.HostId;
        var owner = isOthers ? await membership.Keeper!.PeekAsync(seen.OwnerId) : null;
        var silence = suspicion.Look(owner is null ? null : (seen.LeaseVersion, owner.Timestamp), askedAt, clock.GetElapsedTime(0));
        if (owner is null || owner.Timestamp == 0 || owner.OwnerGeneration != seen.Generation)
        {
            return owner is null ? SpmCondition.Stays : SpmCondition.HasLeft;
        }
        try
        {
            // An open term renews every second, so a closed one costs this read only just after its renewals.
            if (!IsOpen && silence < TimeSpan.FromSeconds(TermRecord.LeastPatience))
            {
                term = (await membership.Terms.ReadAsync()).Record;
                IsOpen = term is { IsOpen: true } && term.Epoch == seen.LeaseVersion;
            }
            return IsOpen && silence >= TimeSpan.FromSeconds(term!.PatienceSeconds)
                && await membership.Terms.FindObstacleAsync(seen.OwnerId, afresh: true) is null
                ? SpmCondition.Suspected : SpmCondition.Stays;
        }
        catch (IOException)
        {
            // The renewals judge the storage.
            return SpmCondition.Stays;
        }
    }
}
