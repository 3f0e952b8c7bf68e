namespace OvirtSpm.Leases.Ballot;

/// <summary>The next step of a ballot.</summary>
public enum BallotPhase
{
    /// <summary>Write <see cref="BallotRound.VoteToWrite"/>: "I started this ballot".</summary>
    WritePromise,

    /// <summary>Read the vote of <see cref="BallotRound.NextHost"/>, checking for a later ballot or an accepted value.</summary>
    ScanPromises,

    /// <summary>Write <see cref="BallotRound.VoteToWrite"/>: "in this ballot I accept this owner".</summary>
    WriteAccept,

    /// <summary>Read the vote of <see cref="BallotRound.NextHost"/>, checking whether a later ballot has started since.</summary>
    ScanAccepts,

    /// <summary>The value is agreed: every later ballot will find it.</summary>
    Decided,

    GivenUp,
}
