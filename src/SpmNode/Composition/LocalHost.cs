using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.Extensions.Logging;
using OvirtSpm.CommonPool;
using OvirtSpm.Contracts;
using OvirtSpm.LocalPool;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.SpmNode.Api;
using OvirtSpm.SpmNode.Cluster;
using OvirtSpm.SpmNode.Guests;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Metrics;
using OvirtSpm.SpmNode.Node;
using OvirtSpm.Volumes.Sizes;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The process of a node on this host's own disks.</summary>
static class LocalHost
{
    public static async Task<int> RunAsync(NodeOptions options, DomainPlace.Local place, ServiceStatus service, ILogger log, CancellationToken stop)
    {
        using var listener = NodeHost.Listen(options.Listen);
        var address = NodeAddress.Of(options.AdvertiseUrl, (IPEndPoint)listener.LocalEndPoint!);
        await using var store = await LocalAccess.OwnAsync(place, address.Url, stop);
        if (Environment.GetEnvironmentVariable("SPM_SANDBOXED") == "1")
        {
            log.Warn("spm-node.service prevents this node from unpacking containers and from linking volumes with --now. Move the settings "
                + "to /etc/spm/NAME.json, and enable spm-local@NAME.service instead");
        }
        var meter = new Meter(NodeMetrics.MeterName);
        using var page = new MetricsPage(meter);
        using var metrics = new NodeMetrics(meter);
        var node = Compose(options, store, address, metrics, page, log);
        using var life = new NodeLife(
            () =>
            {
                NodeHost.WriteUrl(options.State, address.Url);
                log.Say($"node '{options.Name}' of the domain at {store.Place}, API at {address.Url}");
            },
            ending => node.RunAsync(service.Ready, ending), [ended => service.RunAsync(node, ended), StartupMemory.GiveBackAsync], NodeHost.ClientPatience);
        using var local = ApiSocket.Open(SocketPlace.OfApi(options.State), options.AdminGroup, log);
        await using var app = ApiServer.Build(listener, node, life, new ApiDoors(
            new LocalCallers(options.InsecureListen, options.Loopback == "open", options.AdminGroup is not null, ThisHost.BootClock),
            [options.Name!, new Uri(address.Url).Host, .. ThisHost.Names()], local?.Listener, audit: NodeLog.OpenAudit()));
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

    static LocalNode Compose(NodeOptions options, ILocalStore store, NodeAddress address, NodeMetrics metrics, MetricsPage page, ILogger log)
    {
        var sockets = SocketPlace.Of(options, store.Uuid);
        NodeParts.PrepareSockets(options, sockets);
        var (clock, history) = (ThisHost.BootClock, new LocalHistory(options.Name!, ThisHost.BootClock));
        var (ports, refusals) = (LocalAccess.Ports(options.Name!, sockets), new GrowthRefusals(clock) { History = history });
        LocalNode? node = null;
        ActiveVolumeReply? Find(VolumeKey volume) => volume.Domain == store.Uuid ? node!.Status().Active.FirstOrDefault(active => active.Volume == $"{volume.Volume}") : null;
        var guests = new GuestService(
            path => new UnixQmpTransport(path), path => node!.Status().Active.FirstOrDefault(active => active.Socket == path) is { } active ? new VolumeKey(store.Uuid, Guid.Parse(active.Volume)) : null,
            new WaitingGuests(store.Place, async () => (await store.SpaceAsync()).FreeBytes, volume => Find(volume)?.MaximumBytes, refusals, clock),
            new LocalProbe(ports.Files, volume => Find(volume)?.Socket), GrowthPolicy.Default, clock, new MonitorInstruments(metrics.Meter), log)
        {
            Roll = new WatchedGuestsFile(sockets, BootId.Read()), History = history, GrowsAlone = volume => Find(new VolumeKey(store.Uuid, volume))?.AllocatedBytes ?? 0,
        };
        var space = new SpaceMonitor(clock, log) { OnLevel = what => history.Note(PoolEvent.Of(EventKind.SpaceLevel, what)) };
        node = new LocalNode(
            store, new LocalStoragePool(store, ports), guests, refusals, space, history, (options.Name!, address.Url), page.Read, new RequestIds(0, RandomIdentity.Guid(ThisHost.Choice)), clock,
            HostHooks.Of(log.Warn));
        metrics.Readings = () => new NodeReadings(
            Web.HostLook.Leading, 0, null, node.Seen.Space.FreeBytes, node.Seen.Volumes, 0, false, SizeBytes: node.Seen.Space.SizeBytes, ReserveBytes: node.Seen.Space.ReserveBytes,
            SecondsToFull: space.Watch.TimeToFull(node.Seen.Space)?.TotalSeconds, SpaceLevel: (int)space.Watch.Level, GuestsOnStorageError: guests.OnStorageError.Count());
        return node;
    }
}
