using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Channels;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.Node.Kinds;

/// <summary>What a node's process offers to its domain.</summary>
/// <param name="Address">Binds the API's port when it is first read.</param>
/// <param name="TakenHostIds">Host ids that the node must not choose.</param>
sealed record NodeServices(
    NodeOptions Options, Lazy<NodeAddress> Address, NodeMetrics Metrics, MetricsPage Page, IReadOnlySet<int> TakenHostIds, ILogger Log);

/// <summary>A domain as a node runs it: with leases and an election if it is shared, without them on local storage.</summary>
interface IDomainRuntime : IAsyncDisposable
{
    Guid Uuid { get; }

    INodeService Service { get; }

    /// <summary>Null on local storage, which has no other hosts.</summary>
    TransferDelegate? TransferDelegate => null;

    BackgroundLoops Loops { get; }

    /// <summary>Loops that run until <see cref="RunAsync"/> has returned.</summary>
    IReadOnlyList<PeriodicService> Background => [];

    /// <summary>Null where there are no other hosts.</summary>
    PoolPeers? Peers => null;

    /// <summary>Called once the API responds.</summary>
    /// <param name="listening">An address at which the node reaches its own API.</param>
    void Announce(string listening);

    /// <param name="ready">Called when volumes can be activated.</param>
    Task RunAsync(Action ready, CancellationToken stop);
}

/// <summary>What the API needs for other hosts and for remote users.</summary>
sealed record PoolPeers(IMembers Members, Forwarder Forwarder, IRemoteAuth? Auth, OtherHosts Others);
