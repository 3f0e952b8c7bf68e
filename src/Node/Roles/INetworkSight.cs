namespace OvirtSpm.Node.Roles;

/// <summary>What the network between the hosts looks like from this one. Advice: the lease decides.</summary>
interface INetworkSight
{
    /// <summary>Null: nothing is known, as without messages.</summary>
    NetworkSight? Now { get; }
}
