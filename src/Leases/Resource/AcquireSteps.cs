using OvirtSpm.Leases.Ballot;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Resource;

/// <summary>
/// The state machine that acquires a resource exclusively: read the leader record, check the owner, run ballots, write the leader record.
/// It does no I/O and reads no clock.
/// </summary>
/// <remarks>
/// The leader record names the owner and the lease version, and a ballot decides the next version. Any host that learns the decision may
/// write it to the leader record, even for another owner. Source: sanlock 3.8.5, paxos_lease.c; ballot numbers measured.
/// </remarks>
public readonly record struct AcquireSteps
{
    public OwnerValue Self { get; private init; }

    public AcquirePhase Phase { get; private init; }

    public AcquireEnd End { get; private init; }

    /// <summary>The leader record as last read or written.</summary>
    public LeaderRecord? Leader { get; private init; }

    public BallotRound Round { get; private init; }

    public int BallotsLeft { get; private init; }

    /// <summary>Our vote may contain a proposed owner, which rivals can commit without our knowledge.</summary>
    public bool ProposalIsOut { get; private init; }

    /// <summary>The last vote that this attempt wrote successfully.</summary>
    public BallotBlock OwnVote { get; private init; }

    /// <summary>The highest version for which we have marked our vote as released. Another host may consider that version free.</summary>
    /// <remarks>
    /// <code>
    /// host 1                                       host 2
    ///   proposes itself for 6, is outvoted
    ///                                                adopts host 1's proposal, writes host 1 as owner of 6
    ///   retracts: marks its vote released          reads that: 6 is free, so it votes on 7
    ///   tries again, finds itself owner of 6         decides 7: both own it
    /// </code>
    /// A version up to this one therefore never counts as a grant. The host must also win the ballot for the next version.
    /// </remarks>
    public ulong Retracted { get; private init; }

    private ulong Version { get; init; }

    private ulong Number { get; init; }

    /// <param name="self">Our host id and generation; its timestamp is that of the proposal.</param>
    public static AcquireSteps Begin(OwnerValue self, int ballots, ulong retracted = 0) =>
        new() { Self = self, BallotsLeft = ballots, Retracted = retracted, Phase = AcquirePhase.ReadAll };

    /// <param name="highestPromise">The highest ballot number in any vote, whatever its version.</param>
    /// <param name="ownVote">Our vote as read from disk.</param>
    /// <param name="minimumVersion">
    /// The version to exceed. It applies only while we are the owner: no other host may commit then, so versions can be skipped.
    /// </param>
    public AcquireSteps ReadAll(LeaderRecord leader, ulong highestPromise, BallotBlock ownVote, ulong minimumVersion = 0)
    {
        var ownedByUs = leader.Timestamp != 0 && leader.OwnerId == Self.HostId && leader.OwnerGeneration == Self.Generation;

        // R22: skip versions only while our vote is not released. Otherwise a rival may already be voting on the next version. The two
        // ballots would ignore each other's votes, and each host would commit itself.
        var maySkip = ownedByUs && leader.LeaseVersion > Retracted && ownVote.LeaseVersion == leader.LeaseVersion && !ownVote.IsReleased;
        var next = leader.LeaseVersion + 1;
        var read = this with
        {
            Leader = leader,
            Version = maySkip ? Math.Max(next, minimumVersion + 1) : next,
            Number = FirstNumber(highestPromise, Self.HostId, leader.MaxHosts),
        };
        var earlierGeneration = leader.OwnerId == Self.HostId && leader.OwnerGeneration < Self.Generation;
        return leader.Timestamp == 0 || ownedByUs || earlierGeneration ? read.StartBallot() : read with { Phase = AcquirePhase.JudgeOwner };
    }

    /// <summary>Starts a ballot because the owner has released the lease, is dead, has rejoined, or is being deposed.</summary>
    /// <param name="nowSeconds">
    /// The current time on this host's clock. It refreshes the proposal, since the wait may have taken minutes.
    /// </param>
    public AcquireSteps OwnerIsGone(ulong nowSeconds) => (this with { Self = Self with { Timestamp = nowSeconds } }).StartBallot();

    /// <summary>Starts over, because the leader record may have changed during a wait.</summary>
    public AcquireSteps LeaderChanged() => this with { Phase = AcquirePhase.ReadAll };

    public AcquireSteps ReadLeader(LeaderRecord now)
    {
        if (now == Leader)
        {
            return StartBallot();
        }

        if (now.LeaseVersion != Version || now.Timestamp == 0)
        {
            return this with { Phase = AcquirePhase.ReadAll };
        }

        // Another host has committed this version, with either us or a rival as the owner.
        return this with { Leader = now, Phase = AcquirePhase.Ended, End = IsSelf(now.OwnerId, now.OwnerGeneration) ? AcquireEnd.Ours : AcquireEnd.OwnedByOther };
    }

    public AcquireSteps VoteWritten() => Advance(Round.Written()) with
    {
        OwnVote = Round.VoteToWrite,
        ProposalIsOut = ProposalIsOut || Round.Phase == BallotPhase.WriteAccept,
    };

    public AcquireSteps Saw(BallotBlock vote) => Advance(Round.Saw(vote));

    public AcquireSteps SawUnreadable() => Advance(Round.SawUnreadable());

    /// <summary>
    /// Handles an I/O failure by retrying with a higher ballot number, if a ballot is left. An earlier proposal stays in effect.
    /// </summary>
    public AcquireSteps Failed() => Retry(AcquireEnd.Outvoted) with
    {
        // A write that failed may still have landed, and the proposal with it.
        ProposalIsOut = ProposalIsOut || (Phase == AcquirePhase.Ballot && Round.Phase == BallotPhase.WriteAccept),
    };

    /// <summary>The leader that commits the decision. Unknown flags and fields stay as they were read.</summary>
    /// <param name="nowSeconds">The current time on this host's clock, stored as write_timestamp.</param>
    public LeaderRecord LeaderToWrite(ulong nowSeconds) => Leader! with
    {
        LeaseVersion = Version,
        OwnerId = Round.Value.HostId,
        OwnerGeneration = Round.Value.Generation,
        Timestamp = Round.Value.Timestamp,
        Flags = IsSelf(Round.Value.HostId, Round.Value.Generation) ? Leader!.Flags & ~LeaderFlags.ShortHold : Leader!.Flags,
        WriteId = Self.HostId,
        WriteGeneration = Self.Generation,
        WriteTimestamp = nowSeconds,
    };

    public AcquireSteps LeaderWritten(LeaderRecord written) => this with
    {
        Leader = written,
        Phase = AcquirePhase.Ended,
        End = IsSelf(written.OwnerId, written.OwnerGeneration) ? AcquireEnd.Ours : AcquireEnd.OwnedByOther,
    };

    /// <summary>Numbers of one host are congruent to its id modulo max_hosts, so no two hosts ever use the same one.</summary>
    public static ulong FirstNumber(ulong highestPromise, ulong hostId, ulong maxHosts) =>
        highestPromise == 0 ? hostId : highestPromise - highestPromise % maxHosts + maxHosts + hostId;

    /// <summary>The state of a finished attempt without its history, so that attempts with the same result compare equal.</summary>
    internal AcquireSteps Remains => new() { Self = Self, Phase = Phase, End = End, ProposalIsOut = ProposalIsOut, OwnVote = OwnVote };

    private bool IsSelf(ulong hostId, ulong generation) => hostId == Self.HostId && generation == Self.Generation;

    private AcquireSteps StartBallot() => this with
    {
        Phase = AcquirePhase.Ballot,
        Round = BallotRound.Start((int)Self.HostId, (int)Leader!.NumHosts, Version, Number, Self, Version <= Retracted),
    };

    private AcquireSteps Advance(BallotRound round) => round switch
    {
        { Phase: BallotPhase.Decided } => this with { Round = round, Phase = AcquirePhase.WriteLeader },
        { Phase: BallotPhase.GivenUp, End: BallotEnd.UnreadableVote } => this with { Round = round, Phase = AcquirePhase.Ended, End = AcquireEnd.UnreadableVote },
        { Phase: BallotPhase.GivenUp, End: BallotEnd.OwnVoteChanged } => this with { Round = round, Phase = AcquirePhase.Ended, End = AcquireEnd.OwnVoteChanged },
        { Phase: BallotPhase.GivenUp } => (this with { Round = round }).Retry(AcquireEnd.Outvoted),
        _ => this with { Round = round },
    };

    private AcquireSteps Retry(AcquireEnd whenNoneLeft) => BallotsLeft <= 1
        ? this with { BallotsLeft = 0, Phase = AcquirePhase.Ended, End = whenNoneLeft }
        : this with
        {
            BallotsLeft = BallotsLeft - 1,
            Number = Math.Max(Number + Leader!.MaxHosts, FirstNumber(Round.RivalNumber, Self.HostId, Leader.MaxHosts)),
            Phase = AcquirePhase.ReadLeader,
        };
}
