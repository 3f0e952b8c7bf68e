namespace OvirtSpm.VolumeOps.Live;

/// <summary>The data path through which a guest accesses a volume on a LUN.</summary>
enum DataRoute
{
    /// <summary>The data path that the node is configured to use.</summary>
    Default,

    /// <summary>The node's NBD socket.</summary>
    Socket,

    /// <summary>A device-mapper device that can hold requests during a migration, if the node supports that; otherwise NBD.</summary>
    Managed,
}
