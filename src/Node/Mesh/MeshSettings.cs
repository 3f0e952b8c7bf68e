using System.Net;
using Akka.Configuration;

namespace OvirtSpm.Node.Mesh;

/// <summary>This host's messaging endpoint.</summary>
/// <param name="Bind">The address to listen on.</param>
/// <param name="Advertised">The advertised host name or address. Akka drops messages that are sent to any other.</param>
/// <param name="Port">0 lets the kernel choose.</param>
sealed record MeshSettings(IPAddress Bind, string Advertised, int Port)
{
    /// <summary>Large enough for an extend reply with thousands of segments. Larger messages are rejected before they are read.</summary>
    public const int LargestMessageBytes = 4 << 20;

    /// <summary>The limit on new connections per handshake timeout; see <see cref="MeshAdmission"/>.</summary>
    public int ConnectionsPerPeriod { get; init; } = ConnectionLimit.OfThisProcess() / 2;

    static readonly string assembly = typeof(MeshSettings).Assembly.GetName().Name!;

    /// <remarks>
    /// A dead connection is dropped after 30 s instead of two minutes, because TCP's backoff would delay recovery from a partition. Address
    /// reuse is off, because .NET also sets SO_REUSEPORT, which lets two nodes bind one port; a restart works without it. Ticks, heartbeats
    /// and gossip are slow, because they would dominate an idle node's CPU time, and no request waits for them. The adapter's type name
    /// must not contain a space, or Akka keeps the quotes around it.
    /// </remarks>
    public Config Configuration(HostGeneration generation) => ConfigurationFactory.ParseString($$"""
        akka.loglevel = WARNING
        akka.stdout-loglevel = OFF
        akka.loggers = ["{{typeof(MeshLog).FullName}}, {{assembly}}"]
        akka.log-dead-letters = off
        akka.log-dead-letters-during-shutdown = off
        akka.log-serializer-override-on-start = off
        akka.coordinated-shutdown.terminate-actor-system = off
        akka.coordinated-shutdown.exit-clr = off
        akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        akka.scheduler.tick-duration = 1 s
        akka.actor.default-dispatcher.executor = "{{typeof(MeshExecutor).FullName}}, {{assembly}}"
        akka.actor.internal-dispatcher.executor = "{{typeof(MeshExecutor).FullName}}, {{assembly}}"
        akka.remote.default-remote-dispatcher.executor = "{{typeof(MeshExecutor).FullName}}, {{assembly}}"
        akka.remote.backoff-remote-dispatcher.executor = "{{typeof(MeshExecutor).FullName}}, {{assembly}}"
        akka.actor.provider = cluster
        akka.actor.serialization-settings.allow-unregistered-types = false
        akka.actor.serializers.json = "{{typeof(NoForeignTypes).FullName}}, {{assembly}}"
        akka.actor.serialization-identifiers { "{{typeof(NoForeignTypes).FullName}}, {{assembly}}" = 1 }
        akka.remote.untrusted-mode = on
        akka.remote.trusted-selection-paths = ["/user/node", "/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver"]
        akka.remote.transport-failure-detector { heartbeat-interval = 15 s, acceptable-heartbeat-pause = 15 s }
        akka.remote.watch-failure-detector { heartbeat-interval = 30 s, unreachable-nodes-reaper-interval = 30 s }
        akka.remote.resend-interval = 30 s
        akka.remote.system-message-ack-piggyback-timeout = 5 s
        akka.remote.dot-netty.tcp.server-socket-worker-pool { pool-size-min = 1, pool-size-max = 1 }
        akka.remote.dot-netty.tcp.client-socket-worker-pool { pool-size-min = 1, pool-size-max = 1 }
        akka.remote.log-remote-lifecycle-events = off
        akka.remote.handshake-timeout = {{MeshAdmission.HandshakeSeconds}} s
        akka.remote.adapters.admission = "{{typeof(MeshAdmission).FullName}},{{assembly}}"
        akka.remote.dot-netty.tcp.applied-adapters = [admission]
        spm.connections-per-period = {{ConnectionsPerPeriod}}
        akka.remote.dot-netty.tcp.hostname = "{{Bind}}"
        akka.remote.dot-netty.tcp.public-hostname = "{{Advertised}}"
        akka.remote.dot-netty.tcp.port = {{Port}}
        akka.remote.dot-netty.tcp.tcp-reuse-addr = off
        akka.remote.dot-netty.tcp.enable-ssl = on
        akka.remote.dot-netty.tcp.batching.enabled = off
        akka.remote.dot-netty.tcp.maximum-frame-size = {{LargestMessageBytes}}b
        akka.cluster.downing-provider-class = "{{typeof(LeaseDowning).FullName}}, {{assembly}}"
        akka.cluster.run-coordinated-shutdown-when-down = off
        akka.cluster.allow-weakly-up-members = 1 s
        akka.cluster.log-info = off
        akka.cluster.roles = ["{{generation.Role}}"]
        akka.cluster.scheduler.tick-duration = 1 s
        akka.cluster { gossip-interval = 15 s, leader-actions-interval = 5 s, unreachable-nodes-reaper-interval = 10 s }
        akka.cluster.gossip-time-to-live = 30 s
        akka.cluster.failure-detector { heartbeat-interval = 30 s, acceptable-heartbeat-pause = 20 s, expected-response-after = 10 s }
        akka.cluster.failure-detector.monitored-by-nr-of-members = {{MeshStep.CoreHosts}}
        """);
}
