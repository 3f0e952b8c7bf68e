using OvirtSpm.Guests.Watches;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Libvirt;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;

namespace OvirtSpm.Storage.Files.Hosting;

/// <summary>Wires a file domain into a node.</summary>
static class FileParts
{
    public static KindParts Create(NodeParts node, FileDomain domain)
    {
        var (membership, history, log) = (node.Membership, node.History, node.Log);
        var uses = new VolumeUses(domain.Share);
        var activator = new FileActivator(domain, membership, uses);
        var refusals = new GrowthRefusals(ThisHost.BootClock) { History = history };
        var guests = new GuestService(
            path => new UnixQmpTransport(path),
            path => activator.FindByPath(node.Links.Resolve(path)) is { } active ? new VolumeKey(domain.Uuid, active.Volume) : null,
            new WaitingGuests(
                $"the file system of {domain.Path}", async () => (await domain.Share.SpaceAsync()).FreeBytes,
                volume =>
                    volume.Domain == domain.Uuid && activator.Find(volume.Volume) is { File.Info.Slot: { } slot }
                        ? FileSpace.MaxBytes(slot.CapacityBytes) : null, refusals, ThisHost.BootClock),
                            new FileProbe(domain, membership, activator), GrowthPolicy.Default, ThisHost.BootClock,
            new MonitorInstruments(node.Metrics.Meter), log)
        {
            Store = new WatchedGuestsFile(node.Sockets, BootId.Read()), History = history,
            GrowsAlone = volume => activator.Find(volume)?.File.Info.AllocatedBytes ?? 0,
            Libvirt = new SystemLibvirt(ThisHost.BootClock),
        };
        var space = new SpaceMonitor(ThisHost.BootClock, log) { OnLevel = what => history.Note(PoolEvent.Of(EventKind.SpaceLevel, what)) };
        var counters = Counters(node);
        var volumes = new FileHost(
            domain, membership, uses, activator, guests, ImagerOf,
            new FileTakeover(domain, ThisHost.BootClock, counters, space.Observe), ThisHost.BootClock, ThisHost.Choice, counters, log);
        return new KindParts(volumes, guests, refusals)
        {
            Space = space, PathOf = PathsIn(domain.Path), Delegated = new DelegatedShare(domain, ImagerOf),
        };

        IVolumeImager ImagerOf(IExtentSpace files) => new QemuImager(files, new UnixVolumeServer(), node.Sockets, ThisHost.BootClock);
    }

    public static Func<VolumeReply, Task<string?>> PathsIn(string directory) =>
        volume => Task.FromResult<string?>(Path.Combine(directory, FileCatalogue.Images, volume.Image, volume.Volume));
    static PoolCounters Counters(NodeParts node) => new()
    {
        OnCommit = (requests, took) =>
        {
            node.Metrics.Committed(took, requests);
            node.Health.Committed(took);
        },
        OnUnknown = () => node.Metrics.CommitsUnacknowledged.Add(1),
        OnExtend = node.Metrics.Extended,
        OnTakeover = () => node.Metrics.Takeovers.Add(1),
    };
}
