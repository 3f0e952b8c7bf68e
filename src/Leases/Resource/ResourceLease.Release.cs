using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

public sealed partial class ResourceLease
{
    /// <summary>Releases the resource, so that the next owner need not wait.</summary>
    /// <remarks>
    /// R8: the caller's writes under the lease must have completed. The leader record is written before the vote. In the other order, a
    /// rival that commits our grant again would make the resource free, and our slow leader write could land on the next owner's grant. If
    /// a rival commits our grant again after our leader write, the released vote keeps the resource free.
    /// </remarks>
    /// <exception cref="InvalidOperationException">Another call on this lease is running.</exception>
    public async ValueTask<ReleaseOutcome> ReleaseAsync()
    {
        using var only = Enter();
        return await ReleaseInsideAsync();
    }

    private async ValueTask<ReleaseOutcome> ReleaseInsideAsync()
    {
        var ours = held;
        if (ours is null)
        {
            return new ReleaseOutcome.NotHeld();
        }

        if (await EarlierWritesAsync() is { } late)
        {
            return new ReleaseOutcome.WriteOutstanding(late);
        }

        if (!StillUs(ours))
        {
            return Lost();
        }

        // Give up the grant first: even if this attempt fails halfway, rivals may consider the lease free.
        Volatile.Write(ref held, ours with { IsReleasing = true });
        var (error, leader, readFailure) = await ReadLeaderAsync();
        if (readFailure is not null)
        {
            return IoFailed(readFailure);
        }

        var isSuperseded = error == RecordError.None && leader!.LeaseVersion > ours.Leader.LeaseVersion;
        if (ours.MayBeDeposed && isSuperseded)
        {
            // R37: the leader record already belongs to the successor, which is waiting for us to mark our vote as released.
            if (!StillUs(ours))
            {
                return Lost();
            }

            if (await WriteReleasedAsync(ours.Vote) is { } resignFailure)
            {
                return IoFailed(resignFailure);
            }

            Volatile.Write(ref held, null);
            return new ReleaseOutcome.Released(ByVoteOnly: true);
        }

        if (ours.IsReleasing && isSuperseded && !NamesUs(leader!, ours))
        {
            // An earlier attempt freed the leader record, and another host has acquired the lease since.
            Volatile.Write(ref held, null);
            return new ReleaseOutcome.Released(ByVoteOnly: false);
        }

        if (error != RecordError.None && StillUs(ours) && await WriteReleasedAsync(ours.Vote) is { } markFailure)
        {
            // The vote is released even if the leader record is invalid, so that a later repair does not find an owner in it.
            return IoFailed(markFailure);
        }

        var stale = error == RecordError.None && leader!.LeaseVersion < ours.Leader.LeaseVersion;
        var isOurs = stale ? await IsOwnVoteIntactAsync(ours) : leader is not null && NamesUs(leader, ours);
        if (isOurs is null)
        {
            return IoFailed("this host's vote could not be read");
        }

        if (error != RecordError.None || leader is null || leader.LeaseVersion > ours.Leader.LeaseVersion || isOurs is false)
        {
            Volatile.Write(ref held, null);
            return new ReleaseOutcome.LeaderChanged($"the owner record of '{resource}' is not the one that this host committed "
                + $"(version {ours.Leader.LeaseVersion}): {(leader is null ? error.Explain() : $"version {leader.LeaseVersion}, owner {leader.OwnerId}")}; it was not changed");
        }

        if (!StillUs(ours))
        {
            return Lost();
        }

        // If a rival committed our grant, it may write that leader record again, so only our released vote is reliable.
        var byVoteOnly = !stale && leader.WriteId != (ulong)keeper.HostId;

        // A lower version can only be a late write of an older grant, so write our own record back, marked free.
        var mustFreeLeader = !byVoteOnly && (stale || leader.Timestamp != 0);
        var flags = leader.Flags & ~LeaderFlags.ShortHold;
        if (mustFreeLeader && await WriteLeaderAsync(Written(ours.Leader) with { Timestamp = 0, Flags = flags }) is { } leaderFailure)
        {
            return IoFailed(leaderFailure);
        }

        if (!StillUs(ours))
        {
            return Lost();
        }

        if (await WriteReleasedAsync(ours.Vote) is { } voteFailure)
        {
            return IoFailed(voteFailure);
        }

        Volatile.Write(ref held, null);
        return new ReleaseOutcome.Released(byVoteOnly);
    }

    /// <summary>
    /// Whether our vote is unchanged on disk. If so, a leader record with a lower version is a late write, not a reformatted resource.
    /// </summary>
    /// <returns>Null if the vote cannot be read.</returns>
    private async ValueTask<bool?> IsOwnVoteIntactAsync(Holding ours)
    {
        var sector = new byte[geometry.SectorSize];
        var failure = await io.ReadAsync(offset + geometry.VoteOffset(keeper.HostId), sector, keeper.Timing.IoTimeout);
        return failure is not null ? null : BallotBlock.TryParse(sector, out var vote) == RecordError.None && vote == ours.Vote;
    }

    /// <summary>
    /// Rereads the leader record. R27: if it has a lower version than our grant and the deadline holds, ours is restored.
    /// </summary>
    /// <remarks>
    /// A host that stalled while committing or releasing an earlier grant may write that record over the current one. The votes still
    /// identify the owner, but other hosts would see the lease as free or wait for the wrong owner, and vote on the wrong version.
    /// </remarks>
    /// <exception cref="InvalidOperationException">Another call on this lease is running.</exception>
    public async ValueTask<ConfirmOutcome> ConfirmAsync()
    {
        using var only = Enter();
        if (held is not { IsReleasing: false } ours || !StillUs(ours))
        {
            return ConfirmOutcome.NotOurs;
        }

        var (error, leader, failure) = await ReadLeaderAsync();
        if (failure is not null)
        {
            return ConfirmOutcome.Unknown;
        }

        if (error != RecordError.None || leader is null || leader.LeaseVersion > ours.Leader.LeaseVersion)
        {
            return ConfirmOutcome.NotOurs;
        }

        if (leader.LeaseVersion == ours.Leader.LeaseVersion)
        {
            return NamesUs(leader, ours) && leader.Timestamp != 0 && StillUs(ours) ? ConfirmOutcome.Ours : ConfirmOutcome.NotOurs;
        }

        switch (await IsOwnVoteIntactAsync(ours))
        {
            case null:
                return ConfirmOutcome.Unknown;
            case false:
                return ConfirmOutcome.NotOurs;
        }

        if (await EarlierWritesAsync() is not null || !StillUs(ours))
        {
            return ConfirmOutcome.Unknown;
        }

        var restored = Written(ours.Leader);
        if (await WriteLeaderAsync(restored) is not null)
        {
            return ConfirmOutcome.Unknown;
        }

        Volatile.Write(ref held, ours with { Leader = restored });
        return StillUs(ours) ? ConfirmOutcome.Restored : ConfirmOutcome.NotOurs;
    }

    /// <summary>
    /// R25: rereads the leader record and our host id's sector in parallel. Must not overlap an acquire or release on this instance.
    /// </summary>
    public async ValueTask<ConfirmOutcome> ConfirmWithHostIdAsync()
    {
        var reading = keeper.ConfirmAsync();
        var leader = await ConfirmAsync();
        var own = await reading;
        return own == ConfirmOutcome.NotOurs || leader == ConfirmOutcome.NotOurs ? ConfirmOutcome.NotOurs
            : own == ConfirmOutcome.Unknown ? ConfirmOutcome.Unknown
            : leader;
    }

    private LeaderRecord Written(LeaderRecord leader) => leader with
    {
        WriteId = (ulong)keeper.HostId,
        WriteGeneration = keeper.Generation,
        WriteTimestamp = NowSeconds,
    };

    private bool StillUs(Holding ours) => keeper.Deadline.Holds() && keeper.Generation == ours.Generation;

    private bool NamesUs(LeaderRecord leader, Holding ours) =>
        leader.OwnerId == (ulong)keeper.HostId && leader.OwnerGeneration == ours.Generation;

    private ReleaseOutcome.IoFailed IoFailed(string failure) =>
        new($"releasing '{resource}': {failure}; release it again, or let the host id expire");

    private ReleaseOutcome.LostHostId Lost()
    {
        Volatile.Write(ref held, null);
        return new($"'{resource}' was not released: this host's deadline passed. Other hosts wait until this host is proven dead");
    }
}
