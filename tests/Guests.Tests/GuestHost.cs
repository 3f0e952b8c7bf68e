using System.Diagnostics.Metrics;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Formats.Sizes;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Monitor;
using OvirtSpm.Monitor.Watermark;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Power;
using OvirtSpm.VolumeOps.Hooks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Guests.Tests;

/// <summary>A machine with the product's node, which can be killed and restarts, and at most one QEMU, which outlives it.</summary>
sealed class GuestHost(GuestWorld world, int id, string directory) : IVolumeServer, IPeerNode, IClusterTransport
{
    public const string Qmp = "/run/vm.qmp";

    readonly Guid machine = RandomIdentity.Guid(world.Choice);
    readonly Dictionary<string, INbdExport> exports = [];
    readonly List<Action> onKill = [];
    readonly List<long> unreadable = [];
    (HostNode Node, NodeService Service)? running;
    Guid? laterBoot;

    public Guid Boot => laterBoot ?? machine;

    public string Name => $"host{id}";

    public string Address => $"http://host{id}";

    public SimProcess Process { get; private set; } = new(world.Scheduler);

    public ScriptedQemu? Qemu { get; set; }

    public AttachmentService? Attachments { get; private set; }

    /// <summary>Answers the queries to a second domain of this host. Null if there is none.</summary>
    public Func<DefinitionStep, DefinitionStepReply>? OtherDomain { get; set; }

    public ScriptedLibvirt Libvirt => field ??= new(world, $"{directory}/root");

    public GuestFolder Folder => new($"{directory}/guests", $"{directory}/root") { Libvirt = Libvirt };

    public IReadOnlyList<ActiveVolumeReply> Active => running?.Node.Volumes.Active ?? [];

    public IEnumerable<string> Written => Active.Where(volume => !volume.ReadOnly).Select(volume => volume.Volume);

    /// <summary>What this host's nodes have logged about their background services.</summary>
    public List<string> ServiceLog { get; } = [];

    public bool IsWriter => Written.Any();

    public bool IsIdle => running is ({ Membership.IsValid: true } node, { GuestParts.Tasks: { IsReady: true, Running: [] } })
        && node.Leader.Route() is not LeaderRoute.None && unreadable is [];

    /// <summary>Takes effect when the node starts.</summary>
    public bool ReceivesGuests { get; set; }

    public long MemoryBytes { get; set; } = 64L << 30;

    /// <summary>The part of <see cref="MemoryBytes"/> that is reserved as huge pages.</summary>
    public long HugeBytes { get; set; }

    /// <summary>Tells whether the machine has a file, a bridge or a libvirt that answers.</summary>
    public Func<GuestNeed, Task<bool>> Has { get; set; } = _ => Task.FromResult(true);

    /// <summary>systemd is shutting the machine down.</summary>
    public bool IsStopping { get; set; }

    /// <summary>The node finds libvirt's QEMU, and notices the ends whose hook call it has missed. Takes effect when it starts.</summary>
    public bool FollowsLibvirt { get; set; }

    /// <summary>The last session that a node has opened through libvirt.</summary>
    public ScriptedSession? Session { get; set; }

    public bool HasPower { get; private set; } = true;

    /// <summary>The machine's network is down.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>Every request to the LUN fails.</summary>
    public bool HasLostStorage { get; set; }

    public bool HasWithdrawn => new WithdrawalFile(directory).Read()?.Boot == Boot;

    /// <summary>A probe of the machine gets "network unreachable".</summary>
    public bool HasNoRoute { get; set; }

    public bool Answers => Sign == HostSign.Answers;

    public HostSign Sign => this switch
    {
        { HasNoRoute: true } => HostSign.Unknown,
        { HasPower: true, IsCutOff: false } => HostSign.Answers,
        _ => HostSign.Silent,
    };

    public bool IsStopped { get; private set; }

    public NodeService? Service => running?.Service;

    public string SavedFolder => $"{directory}/saved";

    public string SocketOf(string volume) => Path.Combine(directory, $"{volume}.sock");

    public INbdExport? ExportAt(string socket) => exports.GetValueOrDefault(socket);

    public void Start()
    {
        (Process, IsStopped) = (new SimProcess(world.Scheduler), false);
        // An async void lambda, so that the scheduler rethrows what ends the node.
        Process.Post(async () => await RunAsync(new SimClock(world.Scheduler, Process, TimeSpan.FromHours(id), partsPerMillion: 0)));
    }

    public void KillNode()
    {
        StopNode();
        world.After(500, Start);
    }

    /// <summary>Kills the node, and does not start it again.</summary>
    public void StopNode()
    {
        Process.Kill();
        (running, IsStopped) = (null, true);
        exports.Clear();
        onKill.ForEach(act => act());
        onKill.Clear();
    }

    /// <summary>The node dies, but with its host id released, as after SIGTERM.</summary>
    public void StopNodeCleanly()
    {
        var area = running!.Value.Node.ControlArea;
        StopNode();
        var (ids, sector) = (PoolDomain.OpenAsync(world.Lun).Result.Ids, new byte[area.SectorSize]);
        ids.ReadAsync((id - 1) * sector.Length, sector).AsTask().Wait();
        Leases.OnDisk.LeaderRecord.TryParse(Leases.OnDisk.LeaderKind.HostId, sector, out var held);
        (held! with { Timestamp = 0 }).Format(sector);
        ids.WriteAsync((id - 1) * sector.Length, sector).AsTask().Wait();
    }

    public void PowerOff()
    {
        StopNode();
        (HasPower, IsStopping) = (false, false);
        Qemu?.Kill();
        Libvirt.Reset();
    }

    public void PowerOn()
    {
        (HasPower, laterBoot) = (true, RandomIdentity.Guid(world.Choice));
        Start();
    }

    /// <summary>The next node cannot read the volumes' leases for a while, and so postpones those that are writable.</summary>
    public void KillNodeDuringOutage()
    {
        var probe = world.Lun.OpenAgain();
        var domain = PoolDomain.OpenAsync(probe).Result;
        var volumes = TestDomain.VolumesAsync(world.Lun).Result;
        probe.BeforeRead = unreadable.Add;
        Task.WaitAll(volumes.Select(volume => VolumeLease.WasHeldAsync(domain, volume.Slot!.Value, id)));
        world.After(30_000, unreadable.Clear);
        KillNode();
    }

    /// <summary>This host's reads of a guest's record fail until <see cref="RegainSectors"/>.</summary>
    public void LoseRecord(string volume)
    {
        var probe = world.Lun.OpenAgain();
        var domain = PoolDomain.OpenAsync(probe).Result;
        probe.BeforeRead = unreadable.Add;
        GuestRecord.ReadAsync(domain.Devices.Table(domain.Group, domain.Group.Find(volume)!)).Wait();
    }

    public void RegainSectors() => unreadable.Clear();

    public ScriptedQemu StartQemu(string status)
    {
        Qemu = new ScriptedQemu(world, this, status);
        var guests = running!.Value.Node.Guests;
        Process.Deliver(() => guests.Watch(new WatchGuestRequest(Qmp, "vm")));
        world.RunUntil(() => guests.At(Qmp).Watch!.State.Connected, "the watch");
        return Qemu;
    }

    /// <summary>Runs a request in the node's process. It fails like a lost connection if the node is down or dies.</summary>
    public Task<T> CallAsync<T>(Func<NodeService, Task<T>> request)
    {
        var silence = new Refusal(RefusalCode.Unavailable, $"no answer from {Address}.") { TransportError = "connection lost" };
        if (running is not var (_, service))
        {
            return Task.FromException<T>(silence);
        }
        var reply = new TaskCompletionSource<T>();
        onKill.Add(() => reply.TrySetException(silence));
        Process.Post(async () =>
        {
            try
            {
                reply.SetResult(await request(service));
            }
            catch (Exception failed) when (failed is Refusal or IOException)
            {
                reply.SetException(failed as Refusal ?? Refusal.Unavailable(failed.Message));
            }
        });
        return reply.Task;
    }

    public Task<StatusReply> StatusAsync() => ReceiveAsync("Status", node => Task.FromResult(node.Status()));

    public Task<PeerReply> AskPeerAsync(PeerStep step) => ReceiveAsync(step.GetType().Name, node =>
        step is PeerStep.Expect or PeerStep.Claim or PeerStep.GiveWay
            ? node.Attachments!.AnswerAsync(step) : node.GuestTasks!.AnswerAsync(step));

    public Task<RestartRoomReply> RestartRoomAsync() => ReceiveAsync("RestartRoom", node => node.RestartTarget!.RestartRoomAsync());

    public Task<FitReply> FitAsync(FitRequest request) => ReceiveAsync("Fit", node => node.RestartTarget!.FitAsync(request));

    public Task<RestartReply> RestartAsync(string guest, RestartRequest request) =>
        ReceiveAsync("Restart", node => node.RestartTarget!.RestartAsync(guest, request));

    public Task<PowerOffReply> PowerOffAsync(string guest, PowerOffRequest request) =>
        ReceiveAsync("PowerOff", node => node.GuestControl!.PowerOffAsync(guest, request));

    public Task<DefinitionReply> RereadAsync(string guest) => ReceiveAsync("Reread", node => node.GuestControl!.RereadAsync(guest));

    public Task<DiscardMemoryReply> DiscardMemoryAsync(string guest) =>
        ReceiveAsync("DiscardMemory", node => node.GuestControl!.DiscardMemoryAsync(guest));

    public Task<IReadOnlyList<DefinedGuestReply>> DefinitionsAsync(string disk) =>
        ReceiveAsync("Definitions", async node => await DependentGuests.OnHostAsync(node, await DiskCatalog.SummaryAsync(node, disk)));

    public Task<T> AskAsync<T>(IPoolRequest<T> request, IProgress<double>? progress = null, CancellationToken stop = default) =>
        ReceiveAsync(request.GetType().Name, node => node.AskAsync(request));

    public Task<ExtendVolumeReply> ExtendAsync(string url, ExtendVolumeRequest request, CancellationToken stop) =>
        PeerAt(url).AskAsync(request);

    public IServedVolume Serve(string socketPath, INbdExport export)
    {
        exports[socketPath] = export;
        return new Served(this, socketPath);
    }

    public ValueTask DisposeAsync() => default;

    /// <summary>As in the manual, a host has fence agents only for the other hosts.</summary>
    bool CanFence(HostRecord other) => other.Host != id && world.Power!.Covers(other);

    GuestHost PeerAt(string url) => world.Hosts.Single(host => host.Address == url);

    async Task<T> ReceiveAsync<T>(string request, Func<NodeService, Task<T>> answer)
    {
        // Outside a node, the awaits below would continue on another thread.
        Assert.IsType<SimProcess>(SynchronizationContext.Current);
        var isSplit = world.Hosts.Any(host => host.IsCutOff);
        await world.StepAsync($"host {id} receives {request}");
        if (isSplit)
        {
            throw new Refusal(RefusalCode.Unavailable, $"no answer from {Address}.") { TransportError = "no route" };
        }
        return await CallAsync(async node =>
        {
            var reply = await answer(node);
            await world.StepAsync($"host {id} replies to {request}");
            return reply;
        });
    }

    async Task RunAsync(TimeProvider clock)
    {
        var meter = new Meter("test");
        meter.Dispose();
        var log = new LineLog((_, line) =>
        {
            world.Trace($"host {id}: {line}");
            if (line.Contains("the background service", StringComparison.Ordinal))
            {
                ServiceLog.Add(line);
            }
        });
        var identity = new HostIdentity(id, Name, "/state", machine, Boot, Address, "test");
        var node = world.DomainDirectory is null
            ? await CreateOnLunAsync(identity, clock, meter, log)
            : DirectoryHost.Create(world, await world.OpenDirectoryAsync(onKill), identity, clock, meter, log);
        var service = new NodeService(
            node, refused: null, () => "", new RequestIds(id, RandomIdentity.Guid(world.Choice)),
            guestParts: self => CreateOperations(node, self));
        running = (node, service);
        await await Task.WhenAny(
            service.GuestParts!.Recovery.RunAsync(default), FollowAttachmentsAsync(Attachments!), node.RunAsync(() => { }, default),
            service.GuestParts.Libvirt.Definitions.Upkeep.RunAsync(default),
            service.GuestParts.Libvirt.Definitions.Restarts.RunAsync(default));
    }

    async Task<HostNode> CreateOnLunAsync(HostIdentity identity, TimeProvider clock, Meter meter, LineLog log)
    {
        var lun = world.Lun.OpenAgain();
        lun.BeforeWrite = (lane, offset) =>
        {
            world.Requests++;
            world.FailWrite(HasLostStorage ? throw new IOException("no path") : offset);
            return lane == "data" ? Task.CompletedTask : world.StepAsync($"host {id} writes at {offset}");
        };
        lun.BeforeRead = offset => world.Requests += HasLostStorage || unreadable.Contains(offset) ? throw new IOException("no path") : 1;
        onKill.Add(lun.UnlockAll);
        // A node that starts without its storage waits for it.
        while (HasLostStorage)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), clock);
        }
        var domain = await PoolDomain.OpenAsync(lun);
        var membership = new Membership(domain, identity, domain.Timing, clock, world.Choice);
        var (leader, active) = (new LeaderState(membership, clock), new ActiveVolumes());
        var maps = new ActivationMaps(domain, id, identity.MapOwner);
        var growth = new VolumeGrowth(domain, membership, active, this, leader.Route, GrowthPolicy.Default);
        var guests = new GuestService(
            _ => Qemu!, path => active.FindBySocket(path) is { ReadOnly: false } found ? new VolumeKey(domain.Uuid, found.Volume) : null,
            growth, new StorageProbe(domain.Uuid, membership, maps, active), GrowthPolicy.Default, clock, new MonitorInstruments(meter),
            log) { Store = new WatchedGuestsFile(directory, Boot), Libvirt = LibvirtOf(clock) };
        var exporter = new VolumeExporter(
            domain, maps, active, this, volume => growth.ForHeldWrites(volume, _ => { }), directory, TimeSpan.FromSeconds(20), clock,
            new ExportMetrics(meter), log);
        var fences = new FenceRequests(domain, membership, leader.Route, (url, request) => PeerAt(url).AskAsync(request), clock, log);
        var off = world.Power is { IsWatched: true } power ? new OffWatch(domain, membership, power, leader.Route, clock, log) : null;
        var volumes = new VolumeGroupHost(
            domain, membership, maps, new VolumeActivator(domain, membership, maps, active, exporter, clock, log), guests, growth,
            new MarkingImager(lun), clock, world.Choice, new PoolCounters(), log)
        {
            AskHost = (url, request) => PeerAt(url).AskAsync(request), Power = world.Power, OffWatch = off,
            Claims = world.Power is null ? DiskClaims.WithoutFencing
                : new(fences.TryAsync)
                {
                    CanFence = CanFence, IsOff = other => off?.IsOff(other) == true, ProbeAsync = world.Power.ProbeAsync,
                },
        };
        var node = new HostNode(membership, leader, volumes, guests, clock, log)
        {
            History = world.Events, WithdrawalStore = new WithdrawalFile(directory),
        };
        _ = off?.RunAsync(node.Loops, CancellationToken.None);
        return node;
    }

    Monitor.Guests.ILibvirt LibvirtOf(TimeProvider clock) => FollowsLibvirt ? new LibvirtMonitors(this, clock) : new SilentLibvirt();

    /// <summary>Replaces <see cref="ManagedDisks.RunAsync"/>, which starts the same jobs on the thread pool.</summary>
    async Task FollowAttachmentsAsync(AttachmentService disks)
    {
        for (var incoming = new IncomingDisks(disks); ; await disks.Host.PauseAsync(TimeSpan.FromMilliseconds(100)))
        {
            try
            {
                await ((disks.IsReady ? disks.List.All : []) switch
                {
                    [{ HasEnded: false }] when FollowsLibvirt && Libvirt.IsIdle => Libvirt.Release(Libvirt.Defined.Single()),
                    [{ IsLeaving: true } leaving] => new OutgoingDisks(disks).FollowAsync(leaving.Guest),
                    [{ HasEnded: true } ended, ..] => disks.DetachAsync(ended),
                    [{ State: AttachmentState.Incoming } arriving] => incoming.FollowAsync(arriving.Guest),
                    _ => Task.CompletedTask,
                });
            }
            catch (Exception later) when (later is Refusal or IOException)
            {
                world.Trace($"host {id}: {later.Message}");
            }
        }
    }

    GuestParts CreateOperations(HostNode node, INodeService service)
    {
        var live = new LiveHost(
            node.Membership, node.Volumes.Layers, () => node.Volumes.Active, node.Guests, () => service, node.Leader.Route, PeerAt,
            _ => Qemu!, new TaskNotes(directory, node.Log), node.Clock, node.Log)
        {
            Links = new DiskLinks($"{directory}/links", $"{directory}/disks"), QemuAccess = new QemuAccess(null), Hooks = PoolHooks.None,
            Libvirt = Libvirt, Loops = node.Loops, Upgrades = new Host.UpgradeProgress($"{directory}/upgrades"),
        };
        var attached = new AttachmentList(directory, Boot, node.Log);
        var tasks = new GuestTasks(live, attached, _ => false, ended => world.After(0, () =>
        {
            world.Trace($"host {id}: {ended.Kind} {ended.State} {ended.Error}");
            Assert.NotEqual(Defects.Reason, ended.Reason);
        }));
        Attachments = new AttachmentService(live, tasks, attached);
        var disks = new ManagedDisks(Attachments);
        var poolDisks = new DomainDisks(live.Links, TestDomain.Uuid, directory);
        var saved = new SavedGuests(live, SavedFolder);
        var others = new OtherDomains(() => OtherDomain is null ? [] : ["other"], live.Clock)
        {
            Query = (_, step, _) => Task.FromResult(OtherDomain!(step)),
        };
        var restarts = new RestartHost(
            ReceivesGuests, () => (MemoryBytes, HugeBytes), url => Task.FromResult(PeerAt(url).Sign), need => Has(need),
            () => IsStopping);
        var libvirt = new LibvirtGuests(
            Attachments, disks, poolDisks, saved, new GuestDefinitions(Attachments, poolDisks, saved, others, Folder, restarts));
        return new GuestParts(
            tasks, new TaskRecovery(live, tasks, () => node.HasGuests), disks, libvirt,
            new IdleAttachments(Attachments, libvirt, () => false));
    }

    sealed class Served(GuestHost host, string path) : IServedVolume
    {
        public string SocketPath => path;

        public Task<IReadOnlyList<string>> UsersAsync(TimeSpan patience) =>
            Task.FromResult<IReadOnlyList<string>>(host.Qemu?.HasOpen(path) == true ? ["qemu"] : []);

        public ValueTask DisposeAsync()
        {
            host.exports.Remove(path);
            return default;
        }
    }
}
