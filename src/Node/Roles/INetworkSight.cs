namespace OvirtSpm.Node.Roles;

/// <summary>This host's view of network reachability. It is only advisory; the lease determines the SPM.</summary>
interface INetworkSight
{
    /// <summary>Null if unknown, for example while messaging is not running.</summary>
    NetworkSight? Now { get; }
}
