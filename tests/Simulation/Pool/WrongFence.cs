namespace OvirtSpm.Simulation.Pool;

/// <summary>R40: how a host returns that an agent has wrongly called off.</summary>
internal enum WrongFence
{
    /// <summary>It resumes while it still holds its host id.</summary>
    ReturnsBeforeExpiry,

    /// <summary>It resumes after the SPM's last check, and the commit of the tag lands some seconds later.</summary>
    TagLandsLate,

    /// <summary>Its clocks were stopped, so it sees no gap in its renewals.</summary>
    ClocksWereStopped,

    /// <summary>It resumes after its host id has expired.</summary>
    ReturnsAfterExpiry,
}
