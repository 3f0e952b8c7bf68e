namespace OvirtSpm.Api.Web;

/// <summary>The data source of the web UI: the pool as seen by the serving node.</summary>
interface IWebSource
{
    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <summary>Reads the metadata, all slots and all activation maps from the LUN.</summary>
    Task<IReadOnlyList<VolumeReply>> VolumesAsync();

    /// <returns>The most recent events, newest last.</returns>
    Task<IReadOnlyList<PoolEvent>> EventsAsync();

    /// <summary>Returns this node's state, without I/O.</summary>
    HostReport Own();

    /// <summary>Queries another host's state; returns null if this node does not query other hosts.</summary>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<HostReport?> AskAsync(HostReply host);
}
