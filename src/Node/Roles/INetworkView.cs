namespace OvirtSpm.Node.Roles;

/// <summary>This host's view of network reachability. It is only advisory; the lease determines the SPM.</summary>
interface INetworkView
{
    /// <summary>Null if unknown, for example while no host id is held.</summary>
    NetworkView? Now { get; }
}
