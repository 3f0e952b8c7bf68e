namespace OvirtSpm.Node.Mesh;

/// <summary>Decides this host's next action to join or stay in the mesh. It has no side effects.</summary>
/// <remarks>
/// The mesh is the Akka.Cluster membership. Only the owner of the exclusive SPM lease founds one, and all other hosts join the SPM's.
/// Membership grants no authority; only the lease on the LUN does.
/// </remarks>
abstract record MeshStep
{
    /// <summary>
    /// How long the SPM may be missing from this host's mesh before a restart. Gossip spreads a join within a second or two.
    /// </summary>
    public static readonly TimeSpan StrayTimeout = TimeSpan.FromSeconds(5);

    public sealed record Stay : MeshStep;

    public sealed record Found : MeshStep;

    public sealed record Join(Peer Spm) : MeshStep;

    /// <summary>Restart the actor system, because Akka lets a system join a cluster only once.</summary>
    public sealed record Restart(string Why) : MeshStep;

    static readonly MeshStep stay = new Stay();

    public static MeshStep Next(MeshState state) => state switch
    {
        { Place: MeshPlace.Removed } => new Restart("the other hosts removed this host from their member list"),
        { Spm: null } => stay,
        { Place: MeshPlace.Inside, StrayedFor: { } strayed } when strayed >= StrayTimeout => new Restart("the SPM is in another mesh"),
        { Place: MeshPlace.Inside } => stay,
        { Spm: { } spm, Self: var self } when spm == self => state.HasFounded ? stay : new Found(),
        // Akka retries a join by itself. Request a new one only if the SPM's endpoint has changed.
        { SpmPeer: { } peer } when state.Asked != peer => new Join(peer),
        _ => stay,
    };
}

enum MeshPlace
{
    /// <summary>Not a member yet; a join may be in progress.</summary>
    Outside,

    Inside,

    /// <summary>Removed from the mesh.</summary>
    Removed,
}

/// <param name="Spm">The owner of the SPM lease; null if there is none, or it is unknown.</param>
/// <param name="SpmPeer">The SPM's messaging address.</param>
/// <param name="Asked">The peer that this host last tried to join.</param>
/// <param name="HasFounded">This host has already requested to found a mesh.</param>
/// <param name="StrayedFor">
/// How long the SPM has been missing from this host's mesh despite having a messaging address; null if it is not.
/// </param>
sealed record MeshState(HostGeneration Self, HostGeneration? Spm, Peer? SpmPeer, MeshPlace Place, Peer? Asked, bool HasFounded,
    TimeSpan? StrayedFor);
