namespace OvirtSpm.Leases.Resource;

/// <summary>The next step in acquiring a resource.</summary>
public enum AcquirePhase
{
    /// <summary>Read leader and all votes.</summary>
    ReadAll,

    /// <summary>Another host owns the resource: check whether it is alive.</summary>
    JudgeOwner,

    /// <summary>Reread the leader record, in case another host has committed meanwhile.</summary>
    ReadLeader,

    /// <summary>Perform the next step of <see cref="AcquireSteps.Round"/>.</summary>
    Ballot,

    /// <summary>Write <see cref="AcquireSteps.LeaderToWrite"/>.</summary>
    WriteLeader,

    Ended,
}
