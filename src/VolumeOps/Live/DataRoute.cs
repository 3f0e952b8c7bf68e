namespace OvirtSpm.VolumeOps.Live;

/// <summary>How a guest is to reach a volume on a LUN.</summary>
enum DataRoute
{
    /// <summary>As the node's settings say.</summary>
    Default,

    /// <summary>Over NBD.</summary>
    Socket,

    /// <summary>Through a kernel map that can hold requests for a migration, if the node has such maps; otherwise over NBD.</summary>
    Managed,
}
