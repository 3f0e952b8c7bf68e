namespace OvirtSpm.Node.Roles;

/// <summary>This host's view of network reachability. It is only advisory; the lease determines the SPM.</summary>
interface INetworkView
{
    /// <summary>Null if unknown, for example while messaging is not running.</summary>
    NetworkView? Now { get; }

    /// <summary>Connects to the API port of each other live host with a messaging address.</summary>
    /// <returns>Whether each accepted the connection. A host's kernel does that however busy its node is.</returns>
    Task<bool[]> ProbeAsync();
}
