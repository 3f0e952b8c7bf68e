namespace OvirtSpm.Simulation.Pool;

/// <summary>R36: how a host's program shows that it spares a deposed SPM.</summary>
internal enum SimBuild
{
    /// <summary>It marks its host id, and sets the flag in its member record.</summary>
    Current,

    /// <summary>Releases 1.0.0 to 1.2.0 only set the flag.</summary>
    FlagOnly,

    /// <summary>A build from before 1.0.0 does neither.</summary>
    SparesNothing,
}
