using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Guests;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Health;
using OvirtSpm.Linux;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>A local domain in a node: the node owns it while it runs, so there is no lease and no election.</summary>
/// <param name="store">Closed with the runtime.</param>
sealed class LocalRuntime(ILocalStore store, NodeServices services) : IDomainRuntime
{
    readonly LocalNode node = Compose(services.Options, store, services.Address.Value, services.Metrics, services.Page, services.Log);

    public Guid Uuid => store.Uuid;

    public INodeService Service => node;

    public BackgroundLoops Loops => node.Loops;

    public void Announce(string listening)
    {
        if (Environment.GetEnvironmentVariable("SPM_SANDBOXED") == "1")
        {
            services.Log.Warn("spm-node.service prevents this node from unpacking containers and from linking volumes with --now. Move the "
                + "settings to /etc/spm/NAME.json, and enable spm-local@NAME.service instead");
        }
        services.Log.Info($"node '{services.Options.Name}' of the domain at {store.Place}, API at {services.Address.Value.Url}");
    }

    public Task RunAsync(Action ready, CancellationToken stop) => node.RunAsync(ready, stop);

    public ValueTask DisposeAsync() => store.DisposeAsync();

    static LocalNode Compose(NodeOptions options, ILocalStore store, NodeAddress address, NodeMetrics metrics, MetricsPage page, ILogger log)
    {
        var sockets = SocketPlace.Of(options, store.Uuid);
        NodeParts.PrepareSockets(options, sockets);
        var (clock, history) = (ThisHost.BootClock, new LocalHistory(options.Name!, ThisHost.BootClock));
        var (ports, refusals) = (LocalPlace.Ports(options.Name!, sockets), new GrowthRefusals(clock) { History = history });
        var open = new OpenVolumes();
        ActiveVolumeReply? Find(VolumeKey volume) => volume.Domain == store.Uuid ? open.Find(volume.Volume) : null;
        var guests = new GuestService(
            path => new UnixQmpTransport(path), path => open.At(path) is { } volume ? new VolumeKey(store.Uuid, volume) : null,
            new WaitingGuests(store.Place, async () => (await store.SpaceAsync()).FreeBytes, volume => Find(volume)?.MaximumBytes, refusals, clock),
            new LocalProbe(ports.Files, volume => Find(volume)?.Socket), GrowthPolicy.Default, clock, new MonitorInstruments(metrics.Meter), log)
        {
            Store = new WatchedGuestsFile(sockets, BootId.Read()), History = history,
            GrowsAlone = volume => Find(new VolumeKey(store.Uuid, volume))?.AllocatedBytes ?? 0,
        };
        var space = new SpaceMonitor(clock, log) { OnLevel = what => history.Note(PoolEvent.Of(EventKind.SpaceLevel, what)) };
        var node = new LocalNode(
            store, new LocalStoragePool(store, ports), open, guests, refusals, space, history, (options.Name!, address.Url), page.Read,
            new RequestIds(0, RandomIdentity.Guid(ThisHost.Choice)), clock, log,
            ThisHost.Hooks(log.Warn)) { Backups = new BackupAges(options.State, store.Uuid, metrics.Meter, clock) };
        page.Volumes = () => [.. node.Seen.Volumes.Select(volume => LocalDescription.InfoOf(volume, store.Uuid))];
        metrics.Readings = () => new NodeReadings(
            HostReport.Leading, Epoch: 0, LeaseMarginSeconds: null, node.Seen.Space.FreeBytes, node.Seen.Volumes.Count, HeldWrites: 0,
            WatchdogUnsafe: false, SizeBytes: node.Seen.Space.SizeBytes,
            ReserveBytes: node.Seen.Space.ReserveBytes,
            SecondsToFull: space.Watch.TimeToFull(node.Seen.Space)?.TotalSeconds, SpaceLevel: (int)space.Watch.Level,
            GuestsOnStorageError: guests.OnStorageError.Count())
        {
            GuestsPaused = guests.PauseWarnings.Count(),
            ProvisionedBytes = node.Seen.Space.PromisedBytes, CanFill = node.Seen.Space.CanFill,
        };
        return node;
    }
}
