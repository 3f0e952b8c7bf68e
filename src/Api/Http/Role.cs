namespace OvirtSpm.Api.Http;

/// <summary>What somebody may do. Each role may do what those before it may.</summary>
enum Role
{
    /// <summary>Whether the node lives.</summary>
    None,

    /// <summary>Its metrics; also whoever asks on the node's own machine.</summary>
    Metrics,

    /// <summary>What is only told: status, hosts, volumes, guests, tasks.</summary>
    Viewer,

    /// <summary>Another pool to which volumes go: it reads and removes them.</summary>
    Mover,

    /// <summary>Volumes, guests and transfers, and so the content of every disk.</summary>
    Operator,

    /// <summary>What hosts of the pool ask each other.</summary>
    Member,

    /// <summary>Hosts, devices, rules, and what cannot be undone.</summary>
    Admin,
}
