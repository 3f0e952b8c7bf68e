using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Ballot;

/// <summary>One host's Disk Paxos ballot for the owner of a lease version, as a state machine without I/O.</summary>
/// <remarks>
/// Votes are processed one at a time, so a scan need not read all sectors atomically.
/// <code>
/// host 1                                       host 2
///   promises 5, accepts its value, stalls
///                                                promises 9, reads host 1's value, adopts it, decides it
///   resumes, reads 9 > 5, aborts               ← the agreed owner is host 1, which must learn that from the leader record
/// </code>
/// Source: Gafni and Lamport, Disk Paxos; the records are used as in sanlock 3.8.5, paxos_lease.c. The tests run this type through every
/// interleaving of two and three hosts.
/// </remarks>
public readonly record struct BallotRound
{
    public int HostId { get; private init; }

    public int NumHosts { get; private init; }

    /// <summary>The lease version that is voted on.</summary>
    public ulong Version { get; private init; }

    /// <summary>The ballot number. It is unique to this host, being congruent to its host id modulo max_hosts.</summary>
    public ulong Number { get; private init; }

    public BallotPhase Phase { get; private init; }

    public BallotEnd End { get; private init; }

    /// <summary>The proposed owner: this host, unless the ballot has adopted a value that another host accepted.</summary>
    public OwnerValue Value { get; private init; }

    /// <summary>The host whose vote the scan processes next.</summary>
    public int NextHost { get; private init; }

    /// <summary>The host whose vote aborted the ballot.</summary>
    public int BadHost { get; private init; }

    /// <summary>The rival's ballot number, if <see cref="End"/> is <see cref="BallotEnd.LargerNumber"/>.</summary>
    public ulong RivalNumber { get; private init; }

    private ulong HighestAccepted { get; init; }

    private uint Flags { get; init; }

    /// <param name="isRetracted">
    /// This host retracted a proposal for this version, so its votes on that version keep the released flag.
    /// </param>
    public static BallotRound Start(int hostId, int numHosts, ulong version, ulong number, OwnerValue own, bool isRetracted = false) => new()
    {
        Flags = isRetracted ? BallotBlock.ReleasedFlag : 0,
        HostId = hostId,
        NumHosts = numHosts,
        Version = version,
        Number = number,
        Value = own,
        Phase = BallotPhase.WritePromise,
    };

    /// <summary>The vote to write in a write phase; in the following scan, the vote expected on disk.</summary>
    public BallotBlock VoteToWrite => Phase is BallotPhase.WritePromise or BallotPhase.ScanPromises
        ? new BallotBlock(Number, 0, default, Version, Flags)
        : new BallotBlock(Number, Number, Value, Version, Flags);

    public BallotRound Written() => Phase switch
    {
        BallotPhase.WritePromise => this with { Phase = BallotPhase.ScanPromises, NextHost = 1 },
        BallotPhase.WriteAccept => this with { Phase = BallotPhase.ScanAccepts, NextHost = 1 },
        _ => throw new InvalidOperationException($"a ballot in phase {Phase} writes nothing"),
    };

    /// <summary>Processes the vote of <see cref="NextHost"/>.</summary>
    public BallotRound Saw(BallotBlock vote)
    {
        if (Phase is not (BallotPhase.ScanPromises or BallotPhase.ScanAccepts))
        {
            throw new InvalidOperationException($"a ballot in phase {Phase} reads no votes");
        }

        if (NextHost == HostId)
        {
            // Two processes with the same host id overwrite each other's votes, so abort at the first sign of that.
            return vote == VoteToWrite ? Next(this) : GiveUp(BallotEnd.OwnVoteChanged);
        }

        if (vote.LeaseVersion != Version)
        {
            return vote.LeaseVersion > Version ? GiveUp(BallotEnd.LargerVersion) : Next(this);
        }

        if (vote.Promised > Number)
        {
            return GiveUp(BallotEnd.LargerNumber) with { RivalNumber = vote.Promised };
        }

        // An accepted value may already be decided, so it must be adopted even if it makes another host the owner.
        var mustAdopt = Phase == BallotPhase.ScanPromises && !vote.Value.IsNone && vote.Accepted > HighestAccepted;
        return Next(mustAdopt ? this with { Value = vote.Value, HighestAccepted = vote.Accepted } : this);
    }

    /// <summary>Aborts the ballot because the vote of <see cref="NextHost"/> is invalid.</summary>
    /// <remarks>R29: treating it as "never voted" could hide a decided owner, and two hosts would commit different owners.</remarks>
    public BallotRound SawUnreadable() => GiveUp(BallotEnd.UnreadableVote);

    private BallotRound GiveUp(BallotEnd end) => this with { Phase = BallotPhase.GivenUp, End = end, BadHost = NextHost };

    private static BallotRound Next(BallotRound round) => round.NextHost < round.NumHosts
        ? round with { NextHost = round.NextHost + 1 }
        : round.Phase == BallotPhase.ScanPromises
            ? round with { Phase = BallotPhase.WriteAccept, NextHost = 0 }
            : round with { Phase = BallotPhase.Decided, NextHost = 0 };
}
