namespace OvirtSpm.Node.Mesh;

/// <summary>What this host should do about its place in the mesh. Pure.</summary>
/// <remarks>
/// The mesh is the member list of Akka.Cluster. Only the holder of the SPM lease founds one, and the lease is exclusive, so there is one at a
/// time; everybody else joins the SPM's. Nothing is decided by membership: the lease on the LUN decides.
/// </remarks>
abstract record MeshStep
{
    /// <summary>A host that joins is told to the others within a second or two; a former SPM's mesh takes the new SPM's place in as long.</summary>
    public static readonly TimeSpan StrayPatience = TimeSpan.FromSeconds(5);

    public sealed record Stay : MeshStep;

    public sealed record Found : MeshStep;

    public sealed record Join(Peer Spm) : MeshStep;

    /// <summary>Akka cannot join again with an actor system that was taken off the list.</summary>
    public sealed record BeginAnew(string Why) : MeshStep;

    static readonly MeshStep stay = new Stay();

    public static MeshStep Next(MeshLook look) => look switch
    {
        { Place: MeshPlace.TakenOff } => new BeginAnew("the other hosts removed this host from their member list"),
        { Spm: null } => stay,
        { Place: MeshPlace.Inside, StrayedFor: { } strayed } when strayed >= StrayPatience => new BeginAnew("the SPM is in another mesh"),
        { Place: MeshPlace.Inside } => stay,
        { Spm: { } spm, Self: var self } when spm == self => look.HasFounded ? stay : new Found(),
        // It goes on asking by itself; at another address it has to be told.
        { SpmPeer: { } peer } when look.Asked != peer => new Join(peer),
        _ => stay,
    };
}

enum MeshPlace
{
    /// <summary>In no mesh yet; maybe asking for one.</summary>
    Outside,

    Inside,

    /// <summary>It was inside, and is not any more.</summary>
    TakenOff,
}

/// <param name="Spm">By the lease; null when there is none, or nobody knows.</param>
/// <param name="SpmPeer">Where messages reach it.</param>
/// <param name="Asked">Whom this host asked last to be let in.</param>
/// <param name="HasFounded">This host founded a mesh, and nothing came of it yet.</param>
/// <param name="StrayedFor">For how long the SPM takes messages and is not in this host's mesh; null when it is.</param>
sealed record MeshLook(HostGeneration Self, HostGeneration? Spm, Peer? SpmPeer, MeshPlace Place, Peer? Asked, bool HasFounded,
    TimeSpan? StrayedFor);
