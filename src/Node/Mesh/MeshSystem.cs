using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster;
using Akka.Remote.Transport.DotNetty;
using Akka.Serialization;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>One actor system: this host's part in the mesh for one life of its host id, or less.</summary>
sealed class MeshSystem : IAsyncDisposable
{
    const string Name = "spm";

    static readonly TimeSpan LeavePatience = TimeSpan.FromSeconds(1);

    static MeshSystem() => BufferPool.KeepSmall();

    readonly ActorSystem system;
    readonly Akka.Cluster.Cluster cluster;
    readonly PeerLinks links;
    bool wasInside;

    MeshSystem(ActorSystem system, HostGeneration life)
    {
        (this.system, HostGeneration) = (system, life);
        cluster = Akka.Cluster.Cluster.Get(system);
        links = new PeerLinks(system);
    }

    public HostGeneration HostGeneration { get; }

    public int Port => cluster.SelfAddress.Port!.Value;

    public MeshPlace Place
    {
        get
        {
            // Before the first join Akka says Removed, too.
            var own = cluster.SelfMember.Status;
            var isInside = own is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up;
            wasInside |= isInside;
            return cluster.IsTerminated || wasInside && !isInside ? MeshPlace.TakenOff : isInside ? MeshPlace.Inside : MeshPlace.Outside;
        }
    }

    /// <summary>The others in the mesh: whether each is reached, and whether this host knows by its own heartbeats or was told.</summary>
    public IReadOnlyDictionary<HostGeneration, (bool IsReached, bool IsOwnTrial)> Others
    {
        get
        {
            var now = cluster.State;
            var others = new Dictionary<HostGeneration, (bool, bool)>();
            foreach (var member in now.Members)
            {
                if (HostGeneration.Of(member.Roles) is { } life && life != HostGeneration)
                {
                    others[life] = (IsReached(member, now), cluster.FailureDetector.IsMonitoring(member.Address));
                }
            }
            return others;
        }
    }

    /// <summary>Some member misses another, as far as it was told here.</summary>
    public bool IsAnyMissed => !cluster.State.Unreachable.IsEmpty;

    public IReadOnlySet<HostGeneration> Members =>
        cluster.State.Members.Select(member => HostGeneration.Of(member.Roles)).OfType<HostGeneration>().ToHashSet();

    /// <param name="node">Answers what others ask.</param>
    /// <exception cref="IOException">The port cannot be had.</exception>
    public static MeshSystem Start(
        MeshSettings settings, HostGeneration life, NodeKey key, IMeshDirectory directory, INodeService node, ILogger log)
    {
        ActorSystemSetup setup = BootstrapSetup.Create().WithConfig(settings.Configuration(life))
            .And(new MeshSetup(directory, log))
            .And(SerializationSetup.Create(made => [SerializerDetails.Create("spm", new MeshSerializer(made), [.. MeshSerializer.Types])]))
            // Both sides show a key that stands on the LUN, or not a byte of a message is read.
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
            // It runs once in the life of a system, and is what a handshake that failed would end this one with, whoever was at the other end.
            CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.UnknownReason.Instance, CoordinatedShutdown.PhaseActorSystemTerminate);
            var mesh = new MeshSystem(system, life);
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

    /// <summary>Goes on asking until it is let in.</summary>
    public void Join(Peer spm) => cluster.JoinSeedNodes([AddressOf(spm)]);

    /// <summary>It is in the mesh and nobody misses it: behind a firewall that drops messages, each would be waited for.</summary>
    public bool Reaches(Peer peer)
    {
        var (now, address) = (cluster.State, AddressOf(peer));
        return !links.IsLost(address) && now.Members.Any(member =>
            member.Address.Equals(address) && HostGeneration.Of(member.Roles) == peer.HostGeneration && IsReached(member, now));
    }

    /// <returns>Null when no answer came, as far as can be told.</returns>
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

    /// <summary>Says good-bye when it can, so that the others need not notice.</summary>
    public async ValueTask DisposeAsync()
    {
        links.LoseAll();
        if (Place == MeshPlace.Inside)
        {
            using var patience = new CancellationTokenSource(LeavePatience);
            await cluster.LeaveAsync(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        // What it says while it ends is about connections that nobody needs any more, and goes to the terminal.
        system.EventStream.SetLogLevel(Akka.Event.Logging.LogLevelFor("off"));
        await system.Terminate();
    }

    /// <summary>By this host's own heartbeats; of whom it does not watch, by what the others say.</summary>
    bool IsReached(Member member, ClusterEvent.CurrentClusterState now) =>
        cluster.FailureDetector.IsMonitoring(member.Address) ? cluster.FailureDetector.IsAvailable(member.Address) : !now.Unreachable.Contains(member);

    ActorSelection EndpointOf(Peer peer) => system.ActorSelection(new RootActorPath(AddressOf(peer)) / "user" / "node");

    /// <remarks>Akka calls a host with an IPv6 address by that address in brackets, and drops what is sent to any other name.</remarks>
    Address AddressOf(Peer peer) => new(cluster.SelfAddress.Protocol, Name, NodeAddress.Bracketed(peer.Address), peer.Port);
}
