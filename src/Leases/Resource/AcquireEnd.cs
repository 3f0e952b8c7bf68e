namespace OvirtSpm.Leases.Resource;

/// <summary>The final state of <see cref="AcquireSteps"/>.</summary>
public enum AcquireEnd
{
    None,

    /// <summary>The leader record names our host id and generation.</summary>
    Ours,

    /// <summary>The leader record names another owner.</summary>
    OwnedByOther,

    /// <summary>Every permitted ballot was outvoted or failed.</summary>
    Outvoted,

    UnreadableVote,
    OwnVoteChanged,
}
