namespace OvirtSpm.Node.Mesh;

/// <summary>Where messages reach a host, as it says on the LUN.</summary>
sealed record Peer(HostGeneration HostGeneration, string Address, int Port);

/// <summary>What the LUN says about who is there. The mesh believes nothing else.</summary>
interface IMeshDirectory
{
    /// <summary>Null while no host id is held.</summary>
    HostGeneration? Self { get; }

    /// <summary>Who holds the SPM lease, by the last look.</summary>
    HostGeneration? Spm { get; }

    /// <summary>Null where no message reaches that life of the host id.</summary>
    Peer? Find(HostGeneration life);

    /// <summary>By the API address in its host record.</summary>
    Peer? At(string url);

    /// <summary>Other hosts that live and say how messages reach them.</summary>
    IReadOnlyList<Peer> Others { get; }

    /// <summary>That life of the host id has ended: given back, proven dead, or followed by another.</summary>
    bool IsOver(HostGeneration life);

    /// <summary>A host of this pool shows this key: SHA-256 of its SubjectPublicKeyInfo, in hexadecimal digits.</summary>
    /// <remarks>Asked in the middle of a handshake; may read the LUN for a second.</remarks>
    bool Knows(string key);
}
