using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>An actor system with a member's key and Akka's own settings: it sends and answers what it likes.</summary>
sealed class ForeignSystem : IAsyncDisposable
{
    readonly ActorSystem system;

    public ForeignSystem(NodeKey key, object? answer = null)
    {
        system = ActorSystem.Create("spm", BootstrapSetup.Create().WithConfig(ConfigurationFactory.ParseString("""
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, enable-ssl = on }
            """)).And(new DotNettySslSetup(key.Certificate, suppressValidation: true)));
        system.ActorOf(Props.Create(() => new Echo(answer)), "node");
        Port = ((ExtendedActorSystem)system).Provider.DefaultAddress.Port!.Value;
    }

    public int Port { get; }

    public void Send(Peer peer, object message) => system.ActorSelection($"akka.ssl.tcp://spm@{peer.Address}:{peer.Port}/user/node").Tell(message);

    public async ValueTask DisposeAsync()
    {
        system.EventStream.SetLogLevel(Akka.Event.Logging.LogLevelFor("off"));
        await system.Terminate();
    }

    sealed class Echo : ReceiveActor
    {
        public Echo(object? answer) => ReceiveAny(_ => Sender.Tell(answer));
    }
}
