namespace OvirtSpm.Node.Mesh;

/// <summary>Decides this host's next action to join, stay in or leave the mesh. It has no side effects.</summary>
/// <remarks>
/// The mesh is the Akka.Cluster membership. Only the owner of the exclusive SPM lease founds one, and the hosts of the core join the SPM's.
/// All other hosts send through Akka.Remote alone, because gossip grows with the square of the members. Membership grants no authority;
/// only the lease on the LUN does.
/// </remarks>
abstract record MeshStep
{
    /// <summary>The number of hosts in the core: those with the lowest host ids.</summary>
    public const int CoreHosts = 5;

    /// <summary>How long this host's actor system may be out of place before a restart. Gossip spreads a join in less.</summary>
    public static readonly TimeSpan StrayTimeout = TimeSpan.FromSeconds(30);

    public sealed record Stay : MeshStep;

    public sealed record Found : MeshStep;

    public sealed record Join(Peer Member) : MeshStep;

    /// <summary>Restart the actor system, because Akka lets a system join a cluster only once.</summary>
    public sealed record Restart(string Why) : MeshStep;

    static readonly MeshStep stay = new Stay();

    public static MeshStep Next(MeshState state) => state switch
    {
        { Place: MeshPlace.Removed } => new Restart("the other hosts removed this host from their member list"),
        { Spm: null } => stay,
        { Stray: { } stray } when stray.Lasted >= StrayTimeout => new Restart(stray.Why),
        { Place: MeshPlace.Inside } => stay,
        { Spm: { } spm, Self: var self } when spm == self => state.HasFounded ? stay : new Found(),
        // Akka retries a join by itself. Request a new one only if the SPM's endpoint has changed.
        { IsInCore: true, SpmPeer: { } peer } when state.Asked != peer => new Join(peer),
        _ => stay,
    };
}

enum MeshPlace
{
    /// <summary>Not a member; a join may be in progress.</summary>
    Outside,

    Inside,

    /// <summary>Removed from the mesh.</summary>
    Removed,
}

/// <param name="Spm">The owner of the SPM lease; null if there is none, or it is unknown.</param>
/// <param name="SpmPeer">The SPM's messaging address.</param>
/// <param name="Asked">The peer that this host last tried to join.</param>
/// <param name="HasFounded">This host has already requested to found a mesh.</param>
/// <param name="Stray">Why this host's actor system is out of place, and for how long; null if it is not.</param>
sealed record MeshState(HostGeneration Self, HostGeneration? Spm, Peer? SpmPeer, MeshPlace Place, Peer? Asked, bool HasFounded,
    (string Why, TimeSpan Lasted)? Stray)
{
    /// <summary>This host is one of the <see cref="MeshStep.CoreHosts"/>.</summary>
    public bool IsInCore { get; init; } = true;
}
