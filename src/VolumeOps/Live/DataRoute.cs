namespace OvirtSpm.VolumeOps.Live;

/// <summary>The data path through which a guest accesses a volume on a LUN.</summary>
enum DataRoute
{
    /// <summary>The data path that the node is configured to use.</summary>
    Default,

    /// <summary>Over NBD.</summary>
    Socket,

    /// <summary>Through a kernel map that can hold requests for a migration, if the node has such maps; otherwise over NBD.</summary>
    Managed,
}
