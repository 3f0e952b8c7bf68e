namespace OvirtSpm.Api.Health;

/// <summary>The pool as one node sees it, for its health and its web UI.</summary>
interface IPoolSource
{
    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <inheritdoc cref="INodeService.KnownHosts"/>
    IReadOnlyList<HostReply> KnownHosts();

    /// <inheritdoc cref="INodeService.HeldHostIdsAsync"/>
    Task<IReadOnlySet<int>?> HeldHostIdsAsync();

    /// <summary>Reads the metadata, all slots and all activation maps from the LUN.</summary>
    Task<IReadOnlyList<VolumeReply>> VolumesAsync(ListVolumesRequest request);

    Task<IReadOnlyList<PoolEvent>> EventsAsync(EventsRequest request);

    /// <summary>Returns this node's state, without I/O.</summary>
    HostReport Own();

    /// <summary>Queries another host's state; returns null if this node does not query other hosts.</summary>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<HostReport?> AskAsync(HostReply host);

    /// <summary>Like <see cref="AskAsync"/>, but with a single request for the host's status.</summary>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<StatusReply?> StatusAsync(HostReply host);
}
