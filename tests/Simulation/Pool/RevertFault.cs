namespace OvirtSpm.Simulation.Pool;

/// <summary>What makes the LUN look older in a <see cref="RevertScenario"/>.</summary>
internal enum RevertFault
{
    /// <summary>The array reverts the LUN while the SPM has nothing to commit.</summary>
    RevertWhileIdle,

    /// <summary>A commit follows the revert at once.</summary>
    RevertBeforeCommit,

    /// <summary>The revert comes after a commit's first check of the headers, and before its journal block.</summary>
    RevertDuringCommit,

    /// <summary>The SPM's machine is off, so only followers can notice the revert.</summary>
    RevertWithoutSpm,

    /// <summary>Late writes replace both headers.</summary>
    LateHeaders,

    /// <summary>An earlier renewal of the SPM lands after a later one.</summary>
    LateRenewal,
}
