namespace OvirtSpm.Node.Roles;

/// <summary>What carries messages between hosts, for as long as a node runs.</summary>
interface IPeerMessages : INetworkSight
{
    /// <summary>Other hosts that live, by host id: whether this one reaches them over the network.</summary>
    IReadOnlyDictionary<int, bool> Reaches { get; }

    /// <summary>The hosts of the pool by their keys.</summary>
    IMembers Members { get; }

    /// <inheritdoc cref="HostReply.Tls"/>
    string? TlsOf(int host, ulong generation);

    /// <summary>Gives this host a new key. Ends when it is shown, up to half a minute later.</summary>
    Task RekeyAsync();
}
