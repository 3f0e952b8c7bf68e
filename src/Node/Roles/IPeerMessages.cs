namespace OvirtSpm.Node.Roles;

/// <summary>The messaging between hosts. It runs for the lifetime of the node.</summary>
interface IPeerMessages : INetworkView
{
    /// <summary>For the host id of each live host that this one probes, false if its last probe has failed.</summary>
    IReadOnlyDictionary<int, bool> Reaches { get; }

    /// <summary>Whether a host has answered a probe of the last few seconds. In a large pool, its turn may come more rarely.</summary>
    bool HasJustAnswered(int host);

    /// <summary>A warning for the operator if messages to the SPM have long been falling back to HTTP; null otherwise.</summary>
    string? Problem { get; }

    /// <summary>Authenticates the pool's hosts by their keys.</summary>
    IMembers Members { get; }

    /// <inheritdoc cref="HostReply.Tls"/>
    string? TlsOf(int host, ulong generation);

    /// <summary>Rotates this host's key. Completes when the new key is in use, which takes up to about 30 s.</summary>
    Task RekeyAsync();
}
