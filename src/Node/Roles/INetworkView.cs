namespace OvirtSpm.Node.Roles;

/// <summary>This host's view of network reachability. It is only advisory; the lease determines the SPM.</summary>
interface INetworkView
{
    /// <summary>Null if unknown, for example while messaging is not running.</summary>
    NetworkView? Now { get; }

    /// <summary>Connects to the API port of each other live host with a messaging address, and has it connect to the SPM's.</summary>
    /// <returns>Whether neither connection has failed. A host's kernel accepts one however busy its node is.</returns>
    Task<bool[]> ProbeAsync();
}
