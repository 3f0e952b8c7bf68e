using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OvirtSpm.CommonPool;
using OvirtSpm.CommonPool.Hosts;
using OvirtSpm.Contracts;
using OvirtSpm.Leases;
using OvirtSpm.SpmNode.Api;
using OvirtSpm.SpmNode.Cluster;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Metrics;
using OvirtSpm.SpmNode.Node;
using OvirtSpm.SpmNode.Processes;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The process of a node: its API and its loops, started and stopped in the right order.</summary>
static class NodeHost
{
    /// <summary>For answers that are on their way when the host id is given back; whoever waits for a task asks another node then.</summary>
    internal static readonly TimeSpan ClientPatience = TimeSpan.FromSeconds(30);

    public static async Task<int> RunAsync(NodeOptions options, CancellationToken stop)
    {
        var log = NodeLog.Open();
        if (options.HostId != 0)
        {
            return await RunAsync(options, [], log, stop);
        }
        for (var taken = new HashSet<int>(); ; log.Say($"host id {options.HostId} was just taken by another host; looking for another one"))
        {
            try
            {
                options.HostId = 0;
                return await RunAsync(options, taken, log, stop);
            }
            catch (Refusal refusal) when (refusal.IsHostIdTaken && taken.Add(options.HostId))
            {
                // Two hosts that join a pool at once choose the same one: the lease on it decides.
            }
        }
    }

    /// <param name="taken">Host ids that this node does not choose.</param>
    static async Task<int> RunAsync(NodeOptions options, HashSet<int> taken, ILogger log, CancellationToken stop)
    {
        Directory.CreateDirectory(options.State);
        using var twin = LockState(options.State);
        var service = new ServiceStatus(new SystemdNotifier(), log);
        if (!await service.AwaitAsync(() => LunAccess.WhyMissing(options.Lun!), stop))
        {
            return 0;
        }
        if (DomainPlace.Of(options.Lun!) is DomainPlace.Local ownDisk)
        {
            return await LocalHost.RunAsync(options, ownDisk, service, log, stop);
        }
        using var storage = await NodeStorage.OpenAsync(options, log);
        var domain = storage.Ground;
        RefuseOtherTimeouts(options, domain.Timing);
        if (options.HostId == 0)
        {
            var before = new ChosenHostId(options.State, domain.Uuid, MachineId.Read(options.State));
            options.HostId = before.Read() is { } own && !taken.Contains(own) ? own : await HostIdChoice.FindAsync(domain, options.Name!, taken);
            before.Keep(options.HostId, log);
        }
        using var listener = Listen(options.Listen);
        var address = NodeAddress.Of(options.AdvertiseUrl, (IPEndPoint)listener.LocalEndPoint!);
        var meter = new Meter(NodeMetrics.MeterName);
        using var page = new MetricsPage(meter);
        using var metrics = new NodeMetrics(meter);
        var node = NodeComposition.CreateNode(options, domain, storage.Kind, address, metrics, log, out var verbs, out var guard, page);
        using var guarding = guard;
        using var life = new NodeLife(
            () => Announce(options, domain, address, listener, log), ending => RunAsync(node, service.Ready, ending),
            [
                ended => node.Paths?.RunAsync(ended) ?? Task.CompletedTask, ended => node.SleepWatch?.RunAsync(ended) ?? Task.CompletedTask,
                ended => node.Messages?.RunAsync(ended) ?? Task.CompletedTask, ended => node.People?.RunAsync(ended) ?? Task.CompletedTask, ended => service.RunAsync(verbs, ended), StartupMemory.GiveBackAsync,
            ],
            ClientPatience);
        using var local = ApiSocket.Open(SocketPlace.OfApi(options.State), options.AdminGroup, log);
        using var forwarder = node.Messages?.Members is { } members ? new Forwarder(members, verbs.Status) : null;
        await using var others = node.Messages?.Members is { } known ? new OtherHosts(known, options.InsecureListen) : null;
        await using var app = ApiServer.Build(listener, verbs, life, Doors(options, address, local?.Listener, node, forwarder, others));
        using var stopping = app.Lifetime.ApplicationStopping.Register(service.Stopping);
        try
        {
            await life.RunAsync(app, stop);
        }
        finally
        {
            File.Delete(Path.Combine(options.State, "url"));
        }
        return 0;
    }

    /// <remarks>Work on guests stops first, and is not waited for: it must not take the closed volumes of an ending node for those of an ended guest.</remarks>
    static Task RunAsync(HostNode node, Action ready, CancellationToken ending)
    {
        _ = node.LiveWork?.RunAsync(ending);
        return node.RunAsync(ready, ending);
    }

    static ApiDoors Doors(NodeOptions options, NodeAddress address, Socket? local, HostNode node, IForwarder? forwarder, OtherHosts? others) => new(
        new LocalCallers(options.InsecureListen, options.Loopback == "open", options.AdminGroup is not null, ThisHost.BootClock),
        [options.Name!, new Uri(address.Url).Host, .. ThisHost.Names()], local, node.Messages?.Members, forwarder, node.People, NodeLog.OpenAudit(), others);

    static void Announce(NodeOptions options, IControlArea domain, NodeAddress address, Socket listener, ILogger log)
    {
        try
        {
            WriteUrl(options.State, address.Url);
        }
        catch (IOException full)
        {
            // On a disk without space, too, guests want to go on.
            log.Warn($"the address of this node could not be saved: {full.Message}. Free some space there; until then, commands find the "
                + "node only at its socket, as root");
        }
        log.Say($"node '{options.Name}' of domain {domain.Uuid}, API at {address.Url}");
        if (address.Explain() is { } limited)
        {
            log.Say(limited);
        }
        if (options.WarmUp)
        {
            _ = Warmup.RunAsync($"http://{listener.LocalEndPoint}");
            _ = NodeComposition.WarmUpTakeoverAsync();
        }
    }

    /// <summary>R19: a host that counts with other timeouts than its peers is dead to them while it writes.</summary>
    static void RefuseOtherTimeouts(NodeOptions options, LeaseTiming pool)
    {
        if ((options.IoTimeoutSeconds is { } io && TimeSpan.FromSeconds(io) != pool.IoTimeout)
            || (options.WatchdogTimeoutSeconds is { } watchdog && TimeSpan.FromSeconds(watchdog) != pool.WatchdogTimeout))
        {
            throw Refusal.Conflict(
                $"this node's timeouts (I/O timeout {options.IoTimeoutSeconds} s, watchdog timeout {options.WatchdogTimeoutSeconds} s) "
                + $"differ from the pool's. Omit them, or join another pool. The pool's timeouts:\n{pool.Explain()}");
        }
    }

    /// <summary>R30: a twin process with the same state would look like this node to everybody.</summary>
    static FileStream LockState(string state)
    {
        try
        {
            return LockFile.Take(Path.Combine(state, "lock"));
        }
        catch (IOException)
        {
            throw Refusal.Conflict($"another node is running with the state directory {state}. Stop it, or give this one its own --state.");
        }
    }

    /// <summary>Bound before anything else, so that the address in the host record is the one that answers.</summary>
    /// <remarks>
    /// Without ReuseAddress: .NET makes it SO_REUSEPORT, too, and then a second node on this address would get every other request
    /// of the first. Binding over connections that are still closing works without it.
    /// </remarks>
    internal static Socket Listen(string address)
    {
        var endpoint = IPEndPoint.Parse(address);
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
            socket.Listen(512);
            return socket;
        }
        catch (SocketException failed)
        {
            socket.Dispose();
            throw Refusal.Conflict($"the API cannot listen on {address}: {failed.Message}. Choose another port with --listen.");
        }
    }

    internal static void WriteUrl(string state, string url)
    {
        var draft = Path.Combine(state, "url.new");
        File.WriteAllText(draft, url);
        File.Move(draft, Path.Combine(state, "url"), overwrite: true);
    }
}
