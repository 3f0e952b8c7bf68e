namespace OvirtSpm.Api.Http;

/// <summary>A caller's permissions. Each role includes those before it.</summary>
enum Role
{
    /// <summary>May use only the public routes, such as the health check.</summary>
    None,

    /// <summary>May read the metrics. Every local user has this role.</summary>
    Metrics,

    /// <summary>May read the status, hosts, volumes, guests and tasks.</summary>
    Viewer,

    /// <summary>The destination pool of a move: may read and then remove the volume of its grant.</summary>
    Mover,

    /// <summary>May manage volumes, guests and transfers, and can therefore access the data of every disk.</summary>
    Operator,

    /// <summary>May send the requests that the pool's hosts send to each other.</summary>
    Member,

    /// <summary>May manage hosts, devices and rules, and run irreversible operations.</summary>
    Admin,
}
