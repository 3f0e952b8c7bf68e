namespace OvirtSpm.Node.Mesh;

/// <summary>Decides this host's next action to join or stay in the mesh. It has no side effects.</summary>
/// <remarks>
/// The mesh is the Akka.Cluster membership. Only the owner of the exclusive SPM lease founds one, and all other hosts join the SPM's.
/// Because they must restart to do that, a new SPM that is outside a large mesh first tries to join it. Membership grants no authority;
/// only the lease on the LUN does.
/// </remarks>
abstract record MeshStep
{
    /// <summary>
    /// How long the SPM may be missing from this host's mesh before a restart. Gossip spreads a join within a second or two.
    /// </summary>
    public static readonly TimeSpan StrayTimeout = TimeSpan.FromSeconds(5);

    /// <summary>From this many members on, a restart of all costs more than waiting for the SPM to join them.</summary>
    public const int LargeMesh = 5;

    /// <summary>How long a large mesh and an SPM outside it wait for each other. Hosts count as unreachable only later.</summary>
    public static readonly TimeSpan LargeMeshTimeout = TimeSpan.FromSeconds(45);

    /// <summary>How long the SPM asks one member of a large mesh, which may have died, before it asks the next.</summary>
    static readonly TimeSpan MemberTimeout = LargeMeshTimeout / 3;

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
        { Place: MeshPlace.Inside } when state.StrayedFor >= TimeoutOf(state) => new Restart("the SPM is in another mesh"),
        { Loss.WasRefused: true } => new Restart("the other hosts have removed this host while it was cut off"),
        { Loss: { } loss } when IsLeftBehind(loss, state.Members) => new Restart("the SPM is running, but its messages do not arrive"),
        { Place: MeshPlace.Inside } => stay,
        { Spm: { } spm, Self: var self } when spm == self => state.HasFounded ? stay : JoinOrFound(state),
        // Akka retries a join by itself. Request a new one only if the SPM's endpoint has changed.
        { SpmPeer: { } peer } when state.Asked != peer => new Join(peer),
        _ => stay,
    };

    /// <summary>A dead SPM does not count, because its successor will be in this mesh.</summary>
    static bool IsLeftBehind(SpmLoss loss, int members)
    {
        if (members < LargeMesh && !loss.IsCutOff)
        {
            return loss.Lasted >= Downing.CutOffTimeout;
        }
        return loss.HasRenewed && loss.Lasted >= LargeMeshTimeout;
    }

    static TimeSpan TimeoutOf(MeshState state) => state.Members >= LargeMesh ? LargeMeshTimeout : StrayTimeout;

    static MeshStep JoinOrFound(MeshState state)
    {
        var waited = state.StrayedFor ?? TimeSpan.Zero;
        if (state.InLargeMesh is [] || waited >= LargeMeshTimeout)
        {
            return new Found();
        }
        var member = state.InLargeMesh[(int)(waited / MemberTimeout) % state.InLargeMesh.Count];
        return member == state.Asked ? stay : new Join(member);
    }
}

/// <summary>This host is inside a mesh that does not reach the SPM.</summary>
/// <param name="WasRefused">Another host has quarantined this actor system.</param>
/// <param name="IsCutOff">The probe of the SPM's API port fails, too.</param>
/// <param name="HasRenewed">The SPM has renewed its host id since the loss.</param>
sealed record SpmLoss(TimeSpan Lasted, bool WasRefused, bool IsCutOff, bool HasRenewed);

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
/// How long the SPM has been missing from this host's mesh despite having a messaging address, or how long this host has been SPM outside
/// any mesh; null otherwise.
/// </param>
sealed record MeshState(HostGeneration Self, HostGeneration? Spm, Peer? SpmPeer, MeshPlace Place, Peer? Asked, bool HasFounded,
    TimeSpan? StrayedFor)
{
    /// <summary>Null while this host's mesh reaches the SPM.</summary>
    public SpmLoss? Loss { get; init; }

    /// <summary>The size of this host's mesh.</summary>
    public int Members { get; init; }

    /// <inheritdoc cref="IMeshDirectory.InLargeMesh"/>
    public IReadOnlyList<Peer> InLargeMesh { get; init; } = [];
}
