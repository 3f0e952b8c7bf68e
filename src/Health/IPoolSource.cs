namespace OvirtSpm.Health;

/// <summary>The pool as one node sees it, for its health and its web UI.</summary>
interface IPoolSource
{
    Task<IReadOnlyList<HostReply>> HostsAsync();

    /// <summary>The hosts as this node last saw them, without I/O.</summary>
    IReadOnlyList<HostReply> KnownHosts();

    /// <summary>Reads which host ids are held now; null on local storage.</summary>
    Task<IReadOnlySet<int>?> HeldHostIdsAsync();

    /// <summary>Reads the metadata, all slots and all activation maps from the LUN.</summary>
    Task<IReadOnlyList<VolumeReply>> VolumesAsync(ListVolumesRequest request);

    Task<IReadOnlyList<PoolEvent>> EventsAsync(EventsRequest request);

    /// <summary>H18: reads only the records that have changed.</summary>
    Task<IReadOnlyList<DefinitionReply>> DefinitionsAsync() => Task.FromResult<IReadOnlyList<DefinitionReply>>([]);

    /// <param name="host">Null for this one.</param>
    /// <returns>Null if the host does not answer, or keeps no guests.</returns>
    Task<HostLoadReply?> LoadAsync(HostReply? host) => Task.FromResult<HostLoadReply?>(null);

    /// <summary>Returns this node's state, without I/O.</summary>
    HostReport Own();

    /// <summary>Queries another host's state; returns null if this node does not query other hosts.</summary>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<HostReport?> AskAsync(HostReply host);

    /// <summary>Like <see cref="AskAsync"/>, but with a single request for the host's status.</summary>
    /// <exception cref="Refusal">The host does not respond.</exception>
    Task<StatusReply?> StatusAsync(HostReply host);
}
