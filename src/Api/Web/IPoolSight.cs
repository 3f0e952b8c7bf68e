namespace OvirtSpm.Api.Web;

/// <summary>The pool as the page's node sees it.</summary>
interface IPoolSight
{
    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <summary>Reads the metadata, all slots and all activation maps from the LUN.</summary>
    Task<IReadOnlyList<VolumeReply>> VolumesAsync();

    /// <returns>The last ones, the newest last.</returns>
    Task<IReadOnlyList<PoolEvent>> EventsAsync();

    /// <summary>Costs no I/O.</summary>
    HostLook Own();

    /// <summary>What another host says of itself; null where this node asks no others.</summary>
    /// <exception cref="Refusal">It does not answer.</exception>
    Task<HostLook?> AskAsync(HostReply host);
}
