namespace OvirtSpm.Leases.Ballot;

/// <summary>Why a ballot was aborted.</summary>
public enum BallotEnd
{
    None,

    /// <summary>Another host is voting on a later lease version, so ours is already decided.</summary>
    LargerVersion,

    /// <summary>Another host started a ballot with a larger number.</summary>
    LargerNumber,

    /// <summary>R29: a vote is corrupt or in the wrong sector.</summary>
    UnreadableVote,

    /// <summary>Our own vote is not what we wrote: a second process uses our host id.</summary>
    OwnVoteChanged,
}
