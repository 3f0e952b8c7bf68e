namespace OvirtSpm.Node.Mesh;

/// <summary>A host's messaging address, from its member record.</summary>
sealed record Peer(HostGeneration HostGeneration, string Address, int Port);

/// <summary>The pool's membership according to the LUN, which is the only source that the mesh trusts.</summary>
interface IMeshDirectory
{
    /// <summary>Null while no host id is held.</summary>
    HostGeneration? Self { get; }

    /// <summary>The owner of the SPM lease at the last poll.</summary>
    HostGeneration? Spm { get; }

    /// <summary>Null if that generation of the host has no usable messaging address.</summary>
    Peer? Find(HostGeneration generation);

    /// <summary>Finds a peer by the API address in its host record.</summary>
    Peer? At(string url);

    /// <summary>The number of the pool's members with a lower host id, whether they run or not.</summary>
    int Place => 0;

    /// <summary>True if the generation has ended: its host id was released, proven dead, or acquired again.</summary>
    bool IsOver(HostGeneration generation);

    /// <summary>True if the generation has certainly renewed its host id within that time.</summary>
    bool HasRenewedWithin(HostGeneration generation, TimeSpan time);

    /// <summary>True if a host of this pool has this key, given as the hexadecimal SHA-256 of its SubjectPublicKeyInfo.</summary>
    /// <remarks>Called during a TLS handshake. It may block for a second to read the LUN.</remarks>
    bool Knows(string key);
}
