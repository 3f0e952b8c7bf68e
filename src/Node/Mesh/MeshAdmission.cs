using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>Limits new connections to Akka's port, so that idle ones cannot use up the node's file descriptors.</summary>
/// <remarks>
/// Akka has no such limit, but it closes a connection whose handshake has not completed within <see cref="HandshakeSeconds"/>.
/// So a limit on the rate also bounds how many are open: to two periods' worth. A host that is refused uses HTTP meanwhile.
/// </remarks>
sealed class MeshAdmission : ITransportAdapterProvider
{
    public const int HandshakeSeconds = 15;

    public Transport Create(Transport wrappedTransport, ExtendedActorSystem system) =>
        new Limited(wrappedTransport, system.Settings.Setup.Get<MeshSetup>().Value.Log)
        {
            Most = system.Settings.Config.GetInt("spm.connections-per-period"),
        };

    sealed class Limited : Transport, IAssociationEventListener
    {
        readonly Transport wrapped;
        readonly ILogger log;
        readonly Lock gate = new();
        IAssociationEventListener? listener;
        long periodEnd;
        int arrived;

        public Limited(Transport wrapped, ILogger log) =>
            (this.wrapped, this.log, Config, System) = (wrapped, log, wrapped.Config, wrapped.System);

        public int Most { get; init; }

        public override string SchemeIdentifier => wrapped.SchemeIdentifier;

        public override long MaximumPayloadBytes => wrapped.MaximumPayloadBytes;

        public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
        {
            var (address, inner) = await wrapped.Listen();
            var outer = new TaskCompletionSource<IAssociationEventListener>();
            _ = ForwardAsync();
            return (address, outer);

            async Task ForwardAsync()
            {
                listener = await outer.Task;
                inner.SetResult(this);
            }
        }

        public void Notify(IAssociationEvent ev)
        {
            if (ev is InboundAssociation { Association: var connection } && !Admit())
            {
                connection.Disassociate("too many new connections", NoLogger.Instance);
                return;
            }
            listener!.Notify(ev);
        }

        public override bool IsResponsibleFor(Address remote) => wrapped.IsResponsibleFor(remote);

        public override Task<AssociationHandle> Associate(Address remoteAddress) => wrapped.Associate(remoteAddress);

        public override Task<bool> Shutdown() => wrapped.Shutdown();

        bool Admit()
        {
            lock (gate)
            {
                if (Environment.TickCount64 >= periodEnd)
                {
                    (periodEnd, arrived) = (Environment.TickCount64 + HandshakeSeconds * 1000, 0);
                }
                if (++arrived == Most + 1)
                {
                    log.Warn($"the port for cluster messages refuses connections: more than {Most} arrived within {HandshakeSeconds} s");
                }
                return arrived <= Most;
            }
        }
    }
}
