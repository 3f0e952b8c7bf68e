using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Node.Roles;

/// <summary>Planned handovers: requesting one, preparing the successor while this host still serves, and notifying it.</summary>
sealed partial class SpmRole
{
    /// <summary>How often a preferred host requests the role.</summary>
    static readonly TimeSpan AskInterval = TimeSpan.FromSeconds(60);

    /// <summary>
    /// How long this host must have observed a term before that request, so that the role does not move again immediately.
    /// </summary>
    static readonly TimeSpan RestInterval = TimeSpan.FromSeconds(5);

    (int Owner, ulong Version, TimeSpan Since) followed;
    TimeSpan? askedAt;

    /// <summary>Asks this SPM to step down.</summary>
    /// <returns>A task that completes when the lease has been released or the handover has failed.</returns>
    /// <exception cref="Refusal">This host is not the SPM, or a handover is already pending.</exception>
    public Task<HandOverEnd> HandOverAsync(int? to, string why)
    {
        var wanted = new HandOverOrder(to, why);
        if (term is null)
        {
            throw Refusal.NotLeader("this node is not the SPM. Try again: the request then goes to the new SPM.");
        }
        if (Interlocked.CompareExchange(ref order, wanted, null) is not null)
        {
            throw Refusal.Conflict("a handover is in progress; try again when it has completed.");
        }
        if (term is null)
        {
            EndLeftoverOrder();
        }
        poked.TrySetResult();
        return wanted.Ended;
    }

    /// <summary>Handles a peer's handover notice.</summary>
    public async Task<HandOverNoticeReply> HandleNoticeAsync(HandOverNotice notice)
    {
        if (notice.Stage == HandOverStage.Prepare && notice.Successor == membership.Identity.HostId)
        {
            var unfit = Role != RoleName.Following ? $"it is {Role.ToString().ToLowerInvariant()}"
                : !membership.IsValid ? "it does not hold its host id"
                : membership.Preferences.Maintenance ? "it is in maintenance"
                : Sleep.IsClosed ? "its machine is going to sleep"
                : membership.ForeignHosts() is [var stranger, ..] ? $"host id {stranger} has no spm host record"
                : isolation.IsCutOff ? "it reaches fewer than half of the other hosts over the network"
                : pool.WhyUnfit ?? health?.Problem;
            if (unfit is not null)
            {
                return new HandOverNoticeReply(false, unfit);
            }
            if (await pool.RehearseAsync() is { } problem)
            {
                return new HandOverNoticeReply(false, problem);
            }
        }
        lastNotice = notice;
        if (notice.Stage != HandOverStage.Prepare)
        {
            poked.TrySetResult();
        }
        return new HandOverNoticeReply(true, null);
    }

    /// <summary>Finds a successor that is ready. This host keeps serving in the meantime.</summary>
    async Task<Departure?> PrepareAsync(HandOverOrder wanted, ulong epoch)
    {
        var refusals = new List<string>();
        if (succession is not null && await succession.PrepareAsync(wanted.To, epoch, refusals, wanted.Why) is { } successor)
        {
            // Make this host's own election loop defer to the successor, too.
            lastNotice = new HandOverNotice(HandOverStage.Prepare, membership.Identity.HostId, epoch, successor.Host);
            return new Departure(wanted, successor);
        }
        var why = refusals.Count > 0 ? string.Join("; ", refusals)
            : wanted.To is { } to ? $"host id {to} is in maintenance, is not alive, or advertises no address"
            : "no other host can become SPM";
        problems.Note(RoleProblem.HandOver, $"not handing over ({wanted.Why}): {why}");
        wanted.End(new HandOverEnd.Stayed(why));
        return null;
    }

    /// <summary>Fails a handover request that arrived while the term was ending for another reason.</summary>
    void EndLeftoverOrder() => Interlocked.Exchange(ref order, null)?.End(new HandOverEnd.Stayed("the term ended in the meantime"));

    /// <param name="ends">The node is stopping or the host is suspending, so the notice must be sent before this returns.</param>
    async Task DepartAsync(Departure leaving, ulong epoch, bool released, bool ends)
    {
        if (leaving is not { Successor: { } successor, Order: { } wanted })
        {
            return;
        }
        var notifying = released ? succession!.ReleasedAsync(successor, epoch, wanted.Why) : Task.CompletedTask;
        if (released && health?.Problem is not null)
        {
            health.SteppedDown();
        }
        wanted.End(released
            ? new HandOverEnd.Released(successor.Host, successor.Name, epoch, leaving.StoppedAt)
            : new HandOverEnd.Stayed("the lease could not be released"));
        if (ends)
        {
            // Wait only in this case. A busy successor replies late, which would delay the next poll and the requests that wait for it.
            await notifying;
        }
    }

    /// <summary>
    /// Requests a handover, at a limited rate, if this host has a higher preference. It never takes the role from a live SPM.
    /// </summary>
    void AskForRole(LeaderView seen)
    {
        if ((followed.Owner, followed.Version) != (seen.OwnerId, seen.LeaseVersion))
        {
            followed = (seen.OwnerId, seen.LeaseVersion, Now);
        }
        var preferences = membership.Preferences;
        bool WantsRole() => preferences.Preference != 0 && !preferences.Maintenance && !Sleep.IsClosed;
        bool IsFit() => pool.WhyUnfit is null && health?.Problem is null && isolation.IsStable(Now);
        bool IsTooSoon() => Now - followed.Since < RestInterval || Now - askedAt < AskInterval;
        bool IsSpmAlive() => membership.Keeper?.Hosts.Find(seen.OwnerId) is { State: HostState.Live };
        if (succession is null || !WantsRole() || seen.IsFree || !seen.IsReadable || !IsFit() || IsTooSoon() || !IsSpmAlive()
            || membership.RecordOf(seen.OwnerId, seen.Generation) is not { Url.Length: > 0 } owner
            || owner.Preference >= preferences.Preference)
        {
            return;
        }
        askedAt = Now;
        // Do not await the reply: this loop must keep running to acquire the lease when the SPM releases it.
        _ = AskAsync(owner, $"'{membership.Identity.Name}' is preferred ({preferences.Preference} to {owner.Preference})");
    }

    async Task AskAsync(HostRecord owner, string why)
    {
        try
        {
            await succession!.AskAsync(owner, why);
        }
        catch (Refusal refusal)
        {
            problems.Note(RoleProblem.Request, $"requested the role from '{owner.Name}': {refusal.Message}");
        }
    }
}
