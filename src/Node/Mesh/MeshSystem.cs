using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Remote.Transport.DotNetty;
using Akka.Serialization;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>This host's actor system in the mesh. It lasts for at most one generation of the host id.</summary>
sealed class MeshSystem : IAsyncDisposable
{
    const string Name = "spm";

    static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long Akka drops messages to an address that has failed (<c>retry-gate-closed-for</c>).</summary>
    static readonly TimeSpan GreetingTimeout = TimeSpan.FromSeconds(5);

    static MeshSystem() => BufferPool.KeepSmall();

    readonly ActorSystem system;
    readonly Akka.Cluster.Cluster cluster;
    readonly PeerLinks links;
    bool wasInside;

    MeshSystem(ActorSystem system, HostGeneration generation)
    {
        (this.system, HostGeneration) = (system, generation);
        cluster = Akka.Cluster.Cluster.Get(system);
        links = new PeerLinks(system);
    }

    public HostGeneration HostGeneration { get; }

    public int Port => cluster.SelfAddress.Port!.Value;

    public MeshPlace Place
    {
        get
        {
            // Akka also reports Removed before the first join.
            var own = cluster.SelfMember.Status;
            var isInside = own is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up;
            wasInside |= isInside;
            return cluster.IsTerminated || wasInside && !isInside ? MeshPlace.Removed : isInside ? MeshPlace.Inside : MeshPlace.Outside;
        }
    }

    /// <summary>The number of hosts to which a connection is open.</summary>
    public int Links => links.Count;

    /// <summary>A member that is on its way out does not count, because its host may already have another actor system.</summary>
    public IReadOnlySet<HostGeneration> Members => GenerationsOf(cluster.State.Members.Where(member => !IsLeaving(member)));

    /// <summary>The members that, according to gossip, some member cannot reach. Until they are downed, none can be removed.</summary>
    public IReadOnlySet<HostGeneration> Unreachable => GenerationsOf(cluster.State.Unreachable.Where(member => !IsLeaving(member)));

    /// <summary>A member waits for its removal, before which Akka admits no new actor system at its address.</summary>
    public bool AwaitsRemoval => cluster.State.Members.Any(IsLeaving);

    /// <summary>Another host has refused this actor system, because its mesh has removed it.</summary>
    public bool WasRefused => links.WasRefused;

    /// <param name="node">Serves the requests of other hosts.</param>
    /// <exception cref="IOException">The port cannot be bound.</exception>
    public static MeshSystem Start(
        MeshSettings settings, HostGeneration generation, NodeKey key, IMeshDirectory directory, INodeService node, ILogger log)
    {
        ActorSystemSetup setup = BootstrapSetup.Create().WithConfig(settings.Configuration(generation))
            .And(new MeshSetup(directory, log))
            .And(SerializationSetup.Create(made => [SerializerDetails.Create("spm", new MeshSerializer(made), [.. MeshSerializer.Types])]))
            // No message is read unless both sides present a key that is published on the LUN.
            .And(new DotNettySslSetup(
                key.Certificate, suppressValidation: false, requireMutualAuthentication: true, validateCertificateHostname: false,
                (shown, _, _, _, _) => shown is not null && directory.Knows(NodeKey.HashOf(shown))));
        ActorSystem system;
        try
        {
            system = ActorSystem.Create(Name, setup);
        }
        catch (Exception failed) when (failed.GetBaseException() is System.Net.Sockets.SocketException or Akka.Remote.Transport.InvalidAssociationException or Akka.Remote.RemoteTransportException)
        {
            throw new IOException(failed.GetBaseException().Message, failed);
        }
        try
        {
            // Akka runs CoordinatedShutdown after a failed handshake, which any client can cause. It runs only once per system, so use it
            // up here, where it has no effect.
            CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.UnknownReason.Instance, CoordinatedShutdown.PhaseActorSystemTerminate);
            var mesh = new MeshSystem(system, generation);
            Func<string, ActorSelection?> peerAt = url => directory.At(url) is { } peer && mesh.Reaches(peer) ? mesh.EndpointOf(peer) : null;
            system.ActorOf(Props.Create(() => new MeshEndpoint(node, peerAt)), "node");
            return mesh;
        }
        catch
        {
            _ = system.Terminate();
            throw;
        }
    }

    public void Found() => cluster.Join(cluster.SelfAddress);

    public void Down(HostGeneration host)
    {
        foreach (var member in cluster.State.Unreachable.Where(member => HostGeneration.Of(member.Roles) == host))
        {
            cluster.Down(member.Address);
        }
    }

    /// <summary>Starts joining a member's mesh. Akka retries until it succeeds.</summary>
    public void Join(Peer member) => cluster.JoinSeedNodes([AddressOf(member)]);

    /// <summary>Whether a member has stopped answering this host's own heartbeats. Gossip may come from a broken link elsewhere.</summary>
    public bool Misses(HostGeneration host) => cluster.State.Members.Any(member =>
        HostGeneration.Of(member.Roles) == host && !cluster.FailureDetector.IsAvailable(member.Address));

    /// <summary>
    /// True if a connection to the peer is open. Without this check, every request through a firewall that drops packets would time out.
    /// </summary>
    public bool Reaches(Peer peer) => links.IsOpen(AddressOf(peer));

    /// <summary>Opens the connection to the SPM before a guest needs it.</summary>
    /// <remarks>The greeting is an extend for a nonexistent volume, so that the code path is also JIT-compiled in advance.</remarks>
    public async Task GreetAsync(Peer spm)
    {
        var request = new ExtendVolumeRequest(SizeBytes: 1, HostId: 1, Generation: 1, Epoch: null) { Volume = $"{Guid.Empty}" };
        try
        {
            await EndpointOf(spm).Ask<object>(new ExtendMessage(request), GreetingTimeout);
            links.Open(AddressOf(spm));
        }
        catch (Exception silent) when (silent is AskTimeoutException or OperationCanceledException)
        {
            Lose(spm);
        }
    }

    /// <inheritdoc cref="PeerLinks.Lose"/>
    public void Lose(Peer peer) => links.Lose(AddressOf(peer));

    /// <returns>Null if the peer is unreachable or does not reply in time.</returns>
    /// <exception cref="OperationCanceledException">The caller stopped waiting.</exception>
    public async Task<object?> AskAsync(Peer peer, object message, TimeSpan timeout, CancellationToken stop)
    {
        if (!Reaches(peer))
        {
            return null;
        }
        var address = AddressOf(peer);
        using var lost = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using var watching = links.Watch(address, lost);
        try
        {
            return await EndpointOf(peer).Ask<object>(message, timeout, lost.Token);
        }
        catch (AskTimeoutException)
        {
            links.Lose(address);
            return null;
        }
        catch (OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            return null;
        }
    }

    public ValueTask DisposeAsync() => EndAsync(leaves: true);

    /// <param name="leaves">Leaves the cluster gracefully if possible, so that the other hosts do not see a failure.</param>
    public async ValueTask EndAsync(bool leaves)
    {
        links.LoseAll();
        if (leaves && Place == MeshPlace.Inside)
        {
            using var timeout = new CancellationTokenSource(LeaveTimeout);
            await cluster.LeaveAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        // Silence Akka, which would print irrelevant connection warnings to the terminal during shutdown.
        system.EventStream.SetLogLevel(Akka.Event.Logging.LogLevelFor("off"));
        await system.Terminate();
    }

    static bool IsLeaving(Member member) => member.Status is MemberStatus.Leaving or MemberStatus.Exiting or MemberStatus.Down;

    static HashSet<HostGeneration> GenerationsOf(IEnumerable<Member> members) =>
        [.. members.Select(member => HostGeneration.Of(member.Roles)).OfType<HostGeneration>()];

    ActorSelection EndpointOf(Peer peer) => system.ActorSelection(new RootActorPath(AddressOf(peer)) / "user" / "node");

    /// <remarks>Akka names an IPv6 host by its address in brackets, and drops messages that are sent to any other name.</remarks>
    Address AddressOf(Peer peer) => new(cluster.SelfAddress.Protocol, Name, NodeAddress.Bracketed(peer.Address), peer.Port);
}
