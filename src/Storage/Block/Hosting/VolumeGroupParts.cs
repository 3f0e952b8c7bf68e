using OvirtSpm.Api.Client;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Leases.HostId;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Libvirt;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Linux.Processes;
using OvirtSpm.LvmMetadata.Mapping;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Startup;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Domain.Paths;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Power;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>Wires the block-specific parts of a node: data path, activation, extend requests, guest monitoring and fencing.</summary>
static class VolumeGroupParts
{
    /// <summary>One fence request runs an agent five times. The SPM completes a request that takes longer.</summary>
    static readonly TimeSpan FenceLimit = 5 * FenceAgents.Limit;

    static readonly TimeSpan ViewLimit = TimeSpan.FromSeconds(15);

    /// <param name="openAgain">Opens the domain read-only, by its configured name.</param>
    public static KindParts Create(NodeParts node, PoolDomain domain, Func<Task<PoolDomain>> openAgain)
    {
        var (options, membership, metrics, history, log) = (node.Options, node.Membership, node.Metrics, node.History, node.Log);
        var identity = membership.Identity;
        var dataPath = new GuestPath(options, domain.Uuid, isBlockDevice: domain.Lun.Data.Number is not null, log);
        var mapped = dataPath.Maps;
        var members = new MemberClients(FenceLimit, node.Peers.Members, options.InsecureListen);
        var viewers = new MemberClients(ViewLimit, node.Peers.Members, options.InsecureListen);
        var probes = new MemberClients(ViewLimit, node.Peers.Members?.WithExpired, options.InsecureListen);
        var power = new PowerFence(ThisHost.FenceAgents(options.FenceDirectory), probes);
        var off = new OffWatch(domain, membership, power, node.Leader, ThisHost.BootClock, log);
        var fences = new FenceRequests(
            domain, membership, node.Leader, (url, request) => members.At(url).AskAsync(request), ThisHost.BootClock, log);
        var maps = new ActivationMaps(domain, identity.HostId, identity.MapOwner)
        {
            IsMapped = slot => mapped?.StillMaps(domain.Latest, slot) ?? false,
        };
        var policy = GrowthPolicy.Default with { ExtentBytes = domain.Group.ExtentSizeBytes, MinimumChunkBytes = domain.Group.ExtentSizeBytes, MinimumWatermarkBytes = domain.Group.ExtentSizeBytes / 2 };
        var active = new ActiveVolumes();
        var growth = new VolumeGrowth(domain, membership, active, node.Peers.Transport, node.Leader, policy)
        {
            Ids = new RequestIds(options.HostId, RandomIdentity.Guid(ThisHost.Choice)),
            Refusals = new GrowthRefusals(ThisHost.BootClock) { History = history },
            OnObjection = () => metrics.PeerRefused("answer"),
        };
        var guests = new GuestService(
            path => new UnixQmpTransport(path),
            path => active.FindBySocket(node.Links.Resolve(path)) is { ReadOnly: false } found
                ? new VolumeKey(domain.Uuid, found.Volume) : null,
            growth, new StorageProbe(domain.Uuid, membership, maps, active), policy, ThisHost.BootClock,
            new MonitorInstruments(metrics.Meter), log)
        {
            Store = new WatchedGuestsFile(node.Sockets, BootId.Read()), History = history, Libvirt = new SystemLibvirt(ThisHost.BootClock),
            SpareBytes = () => growth.SpareBytes,
            ReadOnlyVolumeAt = path => active.FindBySocket(node.Links.Resolve(path)) is { ReadOnly: true } found
                ? new VolumeKey(domain.Uuid, found.Volume) : null,
            LostVolumeAt = path => VolumeExporter.VolumeOfSocket(node.Sockets, path) is { } lost ? new VolumeKey(domain.Uuid, lost) : null,
        };
        var exporter = new VolumeExporter(
            domain, maps, active, dataPath.Server(node.GuestGroup),
            volume => growth.ForHeldWrites(volume, size => guests.Grew(new VolumeKey(domain.Uuid, volume), size)),
            node.Sockets, TimeSpan.FromSeconds(options.HoldLimitSeconds), ThisHost.BootClock, new ExportMetrics(metrics.Meter), log)
        {
            Mapped = mapped, PrefersSockets = dataPath.PrefersSockets,
        };
        var activator = new VolumeActivator(domain, membership, maps, active, exporter, ThisHost.BootClock, log);
        var space = new SpaceMonitor(ThisHost.BootClock, log) { OnLevel = what => history.Note(PoolEvent.Of(EventKind.SpaceLevel, what)) };
        var multipath = new KernelMultipath(new MultipathDaemon(ThisHost.BootClock));
        var paths = new PathWatch(multipath, () => domain.Lun.DevicePaths, domain.Timing, ThisHost.BootClock, log);
        domain.Devices.HasNoPath = paths.HasNoPath;
        var crypt = new EncryptionWatch(() => LuksDevices.ReadAsync(domain.Lun.DevicePaths, Path.Combine(options.State, "luks")));
        var renewals = new RenewalFile(node.Sockets, domain, identity.HostId, identity.BootId);
        var devices = new DeviceWatch(domain, openAgain, () => membership.Keeper?.LastRenewal) { Renewals = renewals };
        var metadata = new MetadataWatch(domain, ArchiveFiles.DirectoryOf(options.State), ThisHost.BootClock, log)
        {
            Devices = devices, ReadDetached = dataPath.HasRings ? RingLabels.ReadAsync : null,
            CountHosts = () => node.Leader() is LeaderRoute.Here
                ? 1 : membership.Keeper?.Hosts.Snapshot().Count(host => host.State == HostState.Live) ?? 1,
        };
        var imager = new QemuImager(domain, new UnixVolumeServer(), node.Sockets, ThisHost.BootClock);
        var volumes = new VolumeGroupHost(
            domain, membership, maps, activator, guests, growth, imager, ThisHost.BootClock, ThisHost.Choice,
            Counters(node, domain, space), log)
        {
            Paths = paths, Crypt = crypt, Power = power, OffWatch = off,
            Claims = new(fences.TryAsync)
            {
                CanFence = power.Covers, WhyUnusable = power.WhyUnusable, IsOff = off.IsOff, IsHung = off.IsHung,
                ProbeAsync = power.ProbeAsync,
            },
            Metadata = metadata, AskHost = (url, request) => viewers.At(url).AskAsync(request),
        };
        return new KindParts(volumes, guests, growth.Refusals)
        {
            Space = space,
            Background = [paths.RunAsync, crypt.RunAsync, metadata.RunAsync, off.RunAsync],
            WarmUpCommit = CommitWarmup.RunAsync, MustRestart = devices.Replaced,
            DataPath = dataPath.Describe(), Delegated = new DelegatedLun(domain, maps, () => membership.Generation, imager),
            Guard = () => GuardHolds(options, domain, activator, log),
        };
    }

    static PoolCounters Counters(NodeParts node, PoolDomain domain, SpaceMonitor space)
    {
        var (metrics, history, refused) = (node.Metrics, node.History, new RefusedExtends(ThisHost.BootClock, node.History));
        return new PoolCounters
        {
            OnCommit = (requests, took) =>
            {
                metrics.Committed(took, requests);
                if (domain.Lun.Metadata is PvArea device)
                {
                    metrics.CommitStorage.Record(device.TakeWritingTime().TotalSeconds);
                }
                node.Health.Committed(took);
            },
            OnForeignWrite = () =>
            {
                metrics.ForeignWrites.Add(1);
                history.Note(PoolEvent.Of(EventKind.ForeignWrite, "another program, such as stock lvm2, wrote the metadata"));
            },
            OnStaleWrite = found =>
            {
                metrics.StaleWrites.Add(1);
                node.Log.Warn($"a stale write of a former SPM was found and replaced from memory: {found}");
                history.Note(PoolEvent.Of(EventKind.StaleWrite, $"a late write of a former SPM was found and replaced: {found}"));
            },
            OnUnknown = () => metrics.CommitsUnacknowledged.Add(1),
            OnExtend = metrics.Extended,
            OnExtendRefused = refused.Note,
            OnGroup = (group, given, promised) =>
                space.Observe(SpaceRules.Of(group, domain.Devices, promised) with { GuestBytes = given, HoldsOnlyVolumes = true }),
            OnFence = (succeeded, what) =>
            {
                node.Log.Warn(what);
                history.Note(PoolEvent.Of(succeeded ? EventKind.HostFenced : EventKind.FenceFailed, what));
            },
            OnTakeover = () => metrics.Takeovers.Add(1),
        };
    }

    /// <returns>Null if this node holds no writes in the kernel, and so needs no guard.</returns>
    static HoldGuard? GuardHolds(NodeOptions options, PoolDomain domain, VolumeActivator activator, Microsoft.Extensions.Logging.ILogger log) =>
        activator.Exporter.Mapped is { MapsNew: true } mapped && (mapped.HoldsNew || mapped.HasHolds(domain.Group.Uuid))
        ? HoldGuard.Start(
            TimeSpan.FromSeconds(options.HoldLimitSeconds), DeviceMapper.LockOf(domain.Uuid), LvmDeviceName.UuidsOf(domain.Group.Uuid),
            () => activator.Restorer.AttendsHolds, ThisHost.BootClock, log)
        : null;
}
