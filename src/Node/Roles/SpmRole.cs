using Microsoft.Extensions.Logging;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Node.Roles;

/// <summary>The role loop: it follows, campaigns, leads and hands over for as long as the host id is held.</summary>
/// <remarks>
/// The lease on the LUN is the only authority. A poll reads two sectors of the lease and the owner's host id. The owner's silence is
/// measured in the host table, which each renewal updates. Messages only make a host poll sooner, or defer to a prepared successor.
/// </remarks>
sealed partial class SpmRole(
    ITakeover pool, Membership membership, TimeProvider clock, ILogger log,
    Succession? succession = null, HostHealth? health = null)
{
    readonly RolePace pace = new(membership.ControlArea.Timing.IoTimeout);
    readonly RoleProblems problems = new(clock, log);
    readonly Isolation isolation = new();
    readonly SpmWatch watch = new(membership, clock);
    readonly OwnRank ownRank = new(membership, clock);
    (int, ulong) recordsReadFor;
    long recordsReadAt;
    (ulong Version, TimeSpan At)? couldSince;
    volatile ITerm? term;
    volatile LeaderView? leader;
    LeaderView? former;
    volatile HandOverNotice? lastNotice;
    volatile TaskCompletionSource poked = Signal();
    volatile TaskCompletionSource polled = Signal();
    volatile TaskCompletionSource replaced = new();
    ulong lastVersion;

    public RoleName Role { get; private set; } = RoleName.Joining;

    /// <summary>Null unless this host is SPM now.</summary>
    public ITerm? Term => term;

    /// <summary>The state of the lease at the last poll.</summary>
    public LeaderView? Leader => leader;

    /// <summary>Completes after the next poll, or when this host starts serving.</summary>
    public Task NextPoll => polled.Task;

    /// <summary>Completes when a poll shows a new lease version.</summary>
    public Task NextLeader => replaced.Task;

    /// <summary>The current warnings about the election and the role.</summary>
    public IReadOnlyList<WarningReply> Warnings => problems.Current;

    /// <summary>For how long this host has seen the SPM lease available; null while it is held.</summary>
    public TimeSpan? VacantFor => Role is RoleName.Following or RoleName.Campaigning ? Now - couldSince?.At : null;

    /// <summary>Why no host may replace the SPM, with the remedy; null if one may.</summary>
    public string? WhyNoSuccessor =>
        membership.Preferences.Maintenance && succession?.Candidates().Any(other => other.Host != Leader?.OwnerId) != true
            ? NoSuccessor.Explain([membership.Identity.Name]) : null;

    /// <summary>Why this host cannot campaign, as when the lease is unreadable or another program holds a host id (R23).</summary>
    public string? WhyNotElected { get; private set; }

    /// <summary>R34, R36: quick takeover would replace the SPM on another host, and has not already failed to.</summary>
    public bool MayDepose => watch.IsOpen && !problems.Has(RoleProblem.QuickTakeover) && !problems.Has(RoleProblem.Silence);

    /// <summary>R26: closed while this machine goes to sleep, and until it is awake.</summary>
    public SleepGate Sleep { get; init; } = new();

    /// <summary>The event log, which records the start and end of each term.</summary>
    public IPoolHistory History { get; init; } = NoHistory.Instance;

    /// <summary>R32: network reachability; null if it is not monitored.</summary>
    public INetworkView? Network { get; init; }

    TimeSpan Now => clock.GetElapsedTime(0);

    /// <param name="stop">Hand over and return.</param>
    /// <param name="lost">Completes when the host id is lost: return at once, nothing may be written any more.</param>
    public async Task RunAsync(Task<LeaseLost> lost, CancellationToken stop)
    {
        var lease = membership.SpmLease!;
        Sleep.Closing = () => poked.TrySetResult();
        var minimumVersion = 0ul;
        while (!stop.IsCancellationRequested && !lost.IsCompleted)
        {
            Role = RoleName.Following;
            var askedAt = Now;
            var seen = await PollAsync(lease);
            var condition = await watch.PollAsync(seen, askedAt);
            await RefreshRecordsAsync(seen, watch.IsOpen);
            problems.Set(RoleProblem.Silence, Silence(seen));
            CheckNetwork();
            if (lease.OwesResignation)
            {
                await ReleaseAsync(lease);
            }
            if (!ShouldCampaign(seen, condition) || !Sleep.TryEnter())
            {
                if (seen is { IsReadable: true, IsFree: false } && seen.OwnerId == membership.Identity.HostId && seen.Generation == membership.Generation)
                {
                    await ReleaseUnservedAsync(lease);
                }
                AskForRole(seen);
                await PauseAsync(IsWatchingClosely(seen) ? Least(pace.Poll, RolePace.OpenPoll) : pace.Poll, lost, stop);
                continue;
            }
            var failed = false;
            try
            {
                var depose = condition == SpmCondition.Suspected ? seen.LeaseVersion : 0;
                (minimumVersion, failed) = await CampaignAsync(lease, minimumVersion, depose, lost, stop);
            }
            finally
            {
                Sleep.Leave();
            }
            if (failed)
            {
                // Back off after a failed takeover, so that a host that can serve the pool gets a chance to acquire the lease.
                await Task.WhenAny(lost, Pause.ForAsync(membership.ControlArea.Timing.IoTimeout, clock, stop));
            }
            // A host that has lost a ballot must find out the winner quickly, so it polls sooner.
            await PauseAsync(isOutdated ? TimeSpan.Zero : condition == SpmCondition.Stays ? pace.Poll : RolePace.AfterRace, lost, stop);
            isOutdated = false;
        }
        Role = RoleName.Joining;
    }

    /// <returns>R22: the version that the next attempt must exceed, and whether the takeover failed.</returns>
    async Task<(ulong MinimumVersion, bool Failed)> CampaignAsync(
        ResourceLease lease, ulong minimumVersion, ulong depose, Task<LeaseLost> lost, CancellationToken stop)
    {
        Role = RoleName.Campaigning;
        former = leader;
        AcquireOutcome taken;
        try
        {
            taken = await lease.AcquireAsync(new AcquireOptions(MinimumVersion: minimumVersion, Depose: depose), stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The node is stopping. Rethrowing would skip the release of the host id, and other hosts would have to wait for it to expire.
            await ReleaseAsync(lease);
            return (minimumVersion, false);
        }
        switch (taken)
        {
            case AcquireOutcome.Acquired acquired:
                couldSince = null;
                await PollAsync(lease);
                return await LeadAsync(acquired.LeaseVersion, lease, lost, stop);
            case AcquireOutcome.OwnedByLiveHost or AcquireOutcome.OwnerMayLive:
                break;
            case var other:
                problems.Note(RoleProblem.Lease, $"the SPM lease was not acquired: {other}");
                break;
        }
        return (minimumVersion, false);
    }

    async Task<LeaderView> PollAsync(ResourceLease lease)
    {
        var seen = await lease.PeekAsync();
        leader = seen;
        if (seen.IsReadable && seen.LeaseVersion != lastVersion)
        {
            lastVersion = seen.LeaseVersion;
            Interlocked.Exchange(ref replaced, new()).TrySetResult();
        }
        SignalPoll();
        return seen;
    }

    /// <summary>The later candidates would not campaign at once, so they hurry only while the SPM is about to change.</summary>
    bool IsWatchingClosely(LeaderView seen)
    {
        if (ownRank.Value < Candidate.Leading)
        {
            return watch.IsOpen;
        }
        var isAnnounced = lastNotice is { Stage: not HandOverStage.Taken } notice && notice.Epoch == seen.LeaseVersion;
        return seen.IsFree || isAnnounced || watch.IsSilent;
    }

    void SignalPoll()
    {
        var now = polled;
        polled = Signal();
        now.TrySetResult();
    }

    void CheckNetwork()
    {
        isolation.Update(Now, Network?.Now);
        problems.Set(RoleProblem.Network, isolation.Problem);
    }

    /// <summary>Rereads the host records periodically, and immediately when the SPM changes.</summary>
    async Task RefreshRecordsAsync(LeaderView seen, bool isOpen)
    {
        if (recordsReadFor == (seen.OwnerId, seen.Generation) && clock.GetElapsedTime(recordsReadAt) < pace.Records)
        {
            return;
        }
        try
        {
            await membership.RefreshRecordsInUseAsync(seen.OwnerId);
            await ReportObstacleAsync(isOpen, seen.OwnerId);
        }
        catch (IOException failed)
        {
            // A brief path failure must not stop the node and its guests. Lease renewals decide whether the storage has failed.
            problems.Set(RoleProblem.Records, $"the host records cannot be read: {failed.Message}");
            return;
        }
        problems.Set(RoleProblem.Records, null);
        (recordsReadFor, recordsReadAt) = ((seen.OwnerId, seen.Generation), clock.GetTimestamp());
    }

    /// <summary>R36: warns if a host prevents quick takeover.</summary>
    async Task ReportObstacleAsync(bool isOpen, int spm) => problems.Set(RoleProblem.QuickTakeover,
        isOpen && await membership.Terms.FindObstacleAsync(spm, afresh: false) is { } obstacle
            ? $"quick takeover is suspended, because {obstacle}: a failed SPM is replaced only when it is proven dead" : null);

    /// <summary>
    /// Warns of an SPM that has stopped renewing. It renews every 2 T + 0.5 s, and this host may notice that one interval later.
    /// </summary>
    string? Silence(LeaderView seen)
    {
        if (!IsHeldByOther(seen) || !IsRenewalOverdue(seen))
        {
            return null;
        }
        var spm = KnownHost.Label(seen.OwnerId, membership.RecordOf(seen.OwnerId, seen.Generation)?.Name);
        var bound = membership.ControlArea.Timing.FailoverBound.TotalSeconds;
        var outlook = WhyNoSuccessor is { } why ? $"no host can take over, because {why}"
            : $"another host takes over once it is proven dead, at most {bound:0.#} s after its last renewal";
        return $"the SPM, {spm}, does not renew its lease: {outlook}";
    }

    bool IsHeldByOther(LeaderView seen) => seen is { IsReadable: true, IsFree: false } && seen.OwnerId != membership.Identity.HostId;

    bool IsRenewalOverdue(LeaderView seen) =>
        membership.Keeper!.Hosts.Find(seen.OwnerId) is { } owner && owner.State != HostState.Free && owner.Generation == seen.Generation
        && Now - owner.Since > LeaseTiming.LateAfter(membership.ControlArea.Timing.IoTimeout);

    bool ShouldCampaign(LeaderView seen, SpmCondition condition)
    {
        if (!CouldCampaign(seen, condition))
        {
            couldSince = null;
            return false;
        }
        if (couldSince?.Version != seen.LeaseVersion)
        {
            couldSince = (seen.LeaseVersion, Now);
        }
        var preferences = isolation.IsUntaken(seen.LeaseVersion)
            ? membership.Preferences with { Maintenance = false } : membership.Preferences;
        var rivals = (succession?.Candidates() ?? []).Where(other => condition != SpmCondition.Suspected || other.Host != seen.OwnerId)
            .Select(Candidate.Of).ToList();
        var rank = new Candidate(membership.Identity.HostId, preferences.Preference, MayLead: true).RankAmong(rivals);
        // The first candidates poll an open term every second. A preferred host that takes longer is probably restarting.
        var deference = condition == SpmCondition.Suspected ? RolePace.OpenPoll : pace.Deference;
        var wait = ElectionDelay.Wait(
            membership.Identity.HostId, seen.LeaseVersion, lastNotice, preferences, deference,
            rivals.FirstOrDefault().Preference, health?.Problem is not null || isolation.IsCutOff, rank);
        return wait is { } time && Now - couldSince.Value.At >= time;
    }

    bool CouldCampaign(LeaderView seen, SpmCondition condition)
    {
        // R23: a foreign SPM, such as VDSM, may be active, and it ignores epochs.
        WhyNotElected = !seen.IsReadable ? $"the SPM lease cannot be read: {seen.IoError ?? seen.Error.Explain()}"
            : membership.ForeignHosts() is [var stranger, ..]
                ? $"host id {stranger} appears to be alive and has no spm host record (oVirt, "
                + "or another program)"
            : pool.WhyUnfit;
        problems.Set(RoleProblem.Campaign, WhyNotElected is null ? null : $"not campaigning: {WhyNotElected}");
        if (WhyNotElected is not null)
        {
            return false;
        }
        if (seen.IsFree || seen.OwnerId == membership.Identity.HostId || condition != SpmCondition.Stays)
        {
            return true;
        }
        // The host table is updated only by this host's renewals, so it can lag by 2 T + 0.5 s. Campaign as soon as the owner may be dead:
        // the acquisition reads the owner's sector itself, and never takes the lease from a live host.
        return membership.Keeper!.Hosts.Find(seen.OwnerId) is { } owner
            && (owner.State is HostState.Dead || Now - owner.Since > membership.ControlArea.Timing.HostDead);
    }

    async Task PauseAsync(TimeSpan pause, Task<LeaseLost> lost, CancellationToken stop)
    {
        var poke = poked;
        await Task.WhenAny(lost, Ticker.PauseAsync(pause, clock, stop), poke.Task);
        if (poke.Task.IsCompleted)
        {
            poked = Signal();
        }
    }

    async Task<bool> ReleaseAsync(ResourceLease lease) => IsReleased(await lease.ReleaseAsync());

    bool IsReleased(ReleaseOutcome outcome)
    {
        if (outcome is not (ReleaseOutcome.Released or ReleaseOutcome.NotHeld) and var kept)
        {
            problems.Note(RoleProblem.Release, $"the SPM lease was not released: {kept}");
            return false;
        }
        return true;
    }

    /// <summary>
    /// R27: releases a lease that this host owns without being SPM, after a failed release or an acquisition with an unknown outcome. No
    /// other host could acquire it while this one keeps renewing.
    /// </summary>
    async Task ReleaseUnservedAsync(ResourceLease lease)
    {
        // After an unknown outcome, the lease is not marked as held. Acquire it again to settle that, then release it.
        var released = await lease.ReleaseAsync();
        if (released is ReleaseOutcome.NotHeld && await lease.AcquireAsync(new AcquireOptions(), CancellationToken.None) is AcquireOutcome.Acquired)
        {
            released = await lease.ReleaseAsync();
        }
        IsReleased(released);
    }

    static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
