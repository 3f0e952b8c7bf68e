namespace OvirtSpm.Node.Roles;

public enum RoleName
{
    /// <summary>Acquiring or reacquiring its host id. No new volumes are activated.</summary>
    Joining,

    /// <summary>An HSM: another host is the SPM, or there is none.</summary>
    Following,

    /// <summary>Tries to become SPM.</summary>
    Campaigning,

    /// <summary>Serving as the SPM.</summary>
    Leading,

    /// <summary>Ending its term: it completes the accepted requests, then releases the lease.</summary>
    Draining,
}
