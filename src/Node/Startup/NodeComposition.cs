using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Channels;
using OvirtSpm.Guests;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Migrations;
using OvirtSpm.Guests.Requests;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Store;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Libvirt;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Auth;
using OvirtSpm.Node.Events;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Metrics;
using OvirtSpm.Node.Roles;
using OvirtSpm.Node.Setup;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Node.Startup;

/// <summary>Builds the node of a shared domain, and connects its ports to their Linux implementations.</summary>
static class NodeComposition
{
    /// <param name="kind">Adds what differs between the kinds of domain.</param>
    public static (HostNode Node, NodeService Service, KindParts Kind, IReadOnlyList<PeriodicService> Background) CreateNode(
        NodeServices services, IControlArea controlArea, Func<NodeParts, KindParts> kind)
    {
        var (options, address, metrics, page, log) =
            (services.Options, services.Address.Value, services.Metrics, services.Page, services.Log);
        var identity = new HostIdentity(
            options.HostId, options.Name!, options.State, MachineId.Read(options.State), BootId.Read(), address.Url, ThisHost.Revision)
        {
            RequiresTls = PeerMessages.SpeaksTls(options, address) && !options.InsecureListen,
        };
        var health = new HostHealth(controlArea.Timing, ThisHost.BootClock, new LeaseMetrics(metrics));
        var (watchdogKind, watchdog) = Watchdog(options, controlArea, log);
        var enforcer = new DeadlineEnforcer(
            watchdogKind, watchdog, options.KillTimer ? new KillTimer() : null, controlArea.Timing.Expiry, health);
        var membership = new Membership(controlArea, identity, controlArea.Timing, ThisHost.BootClock, ThisHost.Choice, guard: enforcer);
        var sockets = SocketPlace.Of(options, controlArea.Uuid);
        var guestGroup = NodeParts.PrepareSockets(options, sockets);
        var leader = new LeaderState(membership, ThisHost.BootClock, address);
        var peers = PeerMessages.Create(options, controlArea, membership, address, () => leader.Role, metrics, log);
        var events = new EventArea(controlArea);
        var history = new HistoryQueue(
            identity, () => leader.Role?.Term?.Fence, leader.Route, peers.Events, fence => new TermHistory(new EventStore(events, fence)),
            ThisHost.BootClock)
        {
            OnNoted = metrics.CountEvent, OnDropped = count => metrics.EventsDropped.Add(count), OnProblem = why => log.Warn(
                $"the pool's event log cannot be written at the moment: {why}"),
        };
        var common = new NodeParts(options, membership, health, peers, metrics, history, sockets, guestGroup, leader.Route, log);
        var parts = kind(common);
        var sleepGate = new SleepGate();
        var sleepWatch = Sleep(options, controlArea, sleepGate, log);
        var authority = KeepAuthority(common, leader, address);
        var hosts = new MemberClients(CloneGuard.QueryTimeout, peers.Members, options.InsecureListen);
        var node = new HostNode(membership, leader, parts.Volumes, parts.Guests, ThisHost.BootClock, log)
        {
            Peers = peers.Notices, Messages = peers, Health = health, Space = parts.Space, Address = address, History = history,
            AccessWarnings = [.. AccessWarnings(options)], StateProblem = () => StateDirectory.Problem(options.State),
            Clones = new CloneGuard(membership, url => hosts.At(url).AskAsync(new ShowLeasesRequest()), ThisHost.BootClock),
            DataPath = parts.DataPath, Sleep = sleepGate, SleepWatch = sleepWatch, RemoteAuth = authority,
            RevertRecord = new RevertRecord(controlArea.Uuid, [options.State, sockets], log),
            WithdrawalStore = controlArea.RefusesLateWrites ? null : new WithdrawalFile(sockets),
            HasMainRisen = () => HasMainRisenAsync(options), IsRestarting = options.IsRestarting, RunRenewals = RenewalThread.RunAsync,
        };
        metrics.Readings = page.OncePerScrape(() => Read(node));
        page.Volumes = () => node.Pool?.SampleVolumes() ?? [];
        var hooks = new PoolHooks(ThisHost.Hooks(log.Warn), parts.PathOf);
        var service = new NodeService(
            node, parts.Refusals, page.Read, new RequestIds(options.HostId, RandomIdentity.Guid(ThisHost.Choice)), history, hooks,
            self => CreateGuestParts(common, node, self, hooks, parts.Delegated), SharedMemory.TryCreate)
        {
            RestartsGuests = options.RestartGuests,
            Backups = new BackupAges(options.State, controlArea.Uuid, metrics.Meter, ThisHost.BootClock),
            TransferDelegate = new TransferDelegate(
                parts.Delegated, new MemberClients(TimeSpan.FromMinutes(1), peers.Members, options.InsecureListen).At,
                () => membership.Keeper?.Deadline.Holds() == true, ThisHost.BootClock),
        };
        PeriodicService[] sleep = sleepWatch is null ? [] : [sleepWatch.RunAsync];
        var gone = new GoneHosts(membership, leader.Route, parts.Volumes.Layers, MachineProbe.ProbeAsync, ThisHost.BootClock);
        return (node, service, parts,
            [.. parts.Background, .. sleep, gone.RunAsync, (loops, stop) => peers.RunAsync(service, loops, stop), authority.RunAsync]);
    }

    /// <exception cref="Refusal">The main domain's node does not answer.</exception>
    static async Task<bool> HasMainRisenAsync(NodeOptions options)
    {
        if (options.MainNode() is not { } url)
        {
            return true;
        }
        await using var main = new NodeClient(url, TimeSpan.FromSeconds(5));
        return (await main.StatusAsync()).PoolVersion >= Superblock.NewestVersion;
    }

    static GuestParts CreateGuestParts(
        NodeParts common, HostNode node, INodeService service, PoolHooks hooks, VolumeOps.Copies.IDelegatedStorage images)
    {
        var (options, sockets, log) = (common.Options, common.Sockets, common.Log);
        var state = Path.GetFullPath(options.State);
        var folder = SocketPlace.IsPackaged(options.State)
            ? new GuestFolder(NodeOptions.GuestFiles, "", MayUseLibvirt: true)
            : new GuestFolder($"{state}/guests", $"{state}/firmware", MayUseLibvirt: Environment.IsPrivilegedProcess);
        var live = new LiveHost(
            node.Membership, node.Volumes.Layers, () => node.Volumes.Active, node.Guests, () => service, common.Leader,
            new MemberClients(TimeSpan.FromSeconds(30), common.Peers.Members, options.InsecureListen).At,
            path => new UnixQmpTransport(path), new TaskNotes(sockets, log), ThisHost.BootClock, log)
        {
            Links = common.Links, QemuAccess = new QemuAccess(options.GuestGroup), Hooks = hooks, Libvirt = folder.Libvirt,
            Loops = node.Loops, Upgrades = new UpgradeProgress(Path.Combine(state, "upgrades")), Images = images,
        };
        var attached = new AttachmentList(sockets, BootId.Read(), log);
        var tasks = new GuestTasks(live, attached, ThisHost.IsHere, ended => common.History.Note(NodeEvents.Of(ended)));
        var attachments = new AttachmentService(live, tasks, attached);
        var disks = new ManagedDisks(attachments);
        var poolDisks = new DomainDisks(common.Links, node.ControlArea.Uuid, sockets);
        var saved = new SavedGuests(live, Path.Combine(state, "saved"));
        var others = new OtherDomains(options.OtherNodes, ThisHost.BootClock);
        var restarts = new RestartHost(
            options.RestartGuests, ThisHost.MemoryBytes, MachineProbe.ProbeAsync, VirshResources.HasAsync, NodeUnit.IsHostStopping);
        var definitions = new GuestDefinitions(attachments, poolDisks, saved, others, folder, restarts);
        var libvirt = new LibvirtGuests(attachments, disks, poolDisks, saved, definitions);
        common.Metrics.Guests.Load = definitions.Restarts.Room.Load;
        common.Metrics.Guests.Unrestartable = () => definitions.Restarts.Unrestartable;
        node.BeforeVolumesClose = tasks.PauseJobsAsync;
        node.Halt.OnlyReads = attachments.OnlyReads;
        live.Settled = libvirt.RestoreDefinitionAsync;
        return new GuestParts(
            tasks, new TaskRecovery(live, tasks, () => node.HasGuests), disks, libvirt,
            new IdleAttachments(attachments, libvirt, NodeUnit.IsHostStopping),
            new GuestMigrations(new(
                attachments, definitions.DiskSources, others, folder, common.Peers.Members, MachineProbe.ProbeAsync,
                guest => new LibvirtMigration(guest, ThisHost.BootClock))));
    }

    static AuthorityKeeper KeepAuthority(NodeParts common, LeaderState leader, NodeAddress address)
    {
        var (options, controlArea, log) = (common.Options, common.Membership.ControlArea, common.Log);
        var keys = new AuthorityKeys(common.Peers.Members, common.Membership, () => leader.Role?.Leader?.OwnerId);
        var instead = options is { TlsCertificate: { } certificate, TlsKey: { } key } ? new OwnCertificate(certificate, key) : null;
        // Load the certificate now, so that a bad one fails at startup instead of at the first connection.
        _ = instead?.Context;
        return new AuthorityKeeper(
            controlArea, options.State, () => leader.Pool, keys.AskAsync,
            () => ThisHost.CertificateNames(options.Name!, address.Url),
            ThisHost.BootClock, log) { Custom = instead };
    }

    /// <summary>The warnings of 'spm status' about settings that allow unauthenticated access.</summary>
    static IEnumerable<string> AccessWarnings(NodeOptions options)
    {
        if (options.InsecureListen)
        {
            yield return $"any client that can reach {options.Listen} over the network has full access (--insecure-listen): only the hosts "
                + "of the pool should be able to reach it";
        }
        else if (options.Loopback == "open")
        {
            yield return "unsafe: every user of this host has full access (--loopback open)";
        }
    }

    static (WatchdogKind Kind, IWatchdog Watchdog) Watchdog(NodeOptions options, IControlArea controlArea, ILogger log) =>
        options.Watchdog switch
    {
        "none" => (WatchdogKind.None, controlArea.RefusesLateWrites ? new ServerFence() : new NoWatchdog()),
        "wdmd" => (WatchdogKind.Wdmd, new WdmdWatchdog(
            WdmdWatchdog.DefaultSocket, $"spm {controlArea.Uuid} {options.HostId}", ThisHost.BootClock, log)
        {
            Kept = Kept(options, controlArea, log),
        }),
        // Publish watchdog-mux as a device, because earlier releases reject a host record with an unknown watchdog kind.
        "pve" => (WatchdogKind.Device, new MuxWatchdog(MuxWatchdog.DefaultSocket, ThisHost.BootClock, log)
        {
            Kept = Kept(options, controlArea, log),
        }),
        var path => (WatchdogKind.Device, new DeviceWatchdog(new WatchdogFile(path), ThisHost.BootClock, log)),
    };

    static KeptConnection Kept(NodeOptions options, IControlArea controlArea, ILogger log) =>
        new(SocketPlace.Of(options, controlArea.Uuid), $"{options.Watchdog}-{controlArea.Uuid}-{options.HostId}", log);

    /// <summary>
    /// R26: a missing logind causes a warning only if it was configured or systemd is running. Most containers have neither, and are not
    /// suspended individually.
    /// </summary>
    static SleepWatch? Sleep(NodeOptions options, IControlArea controlArea, SleepGate gate, ILogger log)
    {
        var mayExpect = options.Sleep is not null || Directory.Exists("/run/systemd/system");
        if (options.Sleep == "none" || !mayExpect && !File.Exists(LogindSleep.DefaultSocket))
        {
            return null;
        }
        return new SleepWatch(
            new LogindSleep(LogindSleep.Address, $"spm {controlArea.Uuid} {options.HostId}"), gate, ThisHost.BootClock, log, mayExpect);
    }

    static NodeReadings Read(HostNode node)
    {
        var (term, pool) = (node.SpmRole?.Term, node.Pool);
        var space = pool?.Space();
        return new NodeReadings(
            node.Role.ToString().ToLowerInvariant(), term?.Fence.Epoch ?? node.SpmRole?.Leader?.LeaseVersion ?? 0,
            node.Membership.Keeper?.Deadline is { ExpiresAt: not null } deadline ? deadline.Margin.TotalSeconds : null,
            space?.FreeBytes, pool?.VolumeCount,
            node.Volumes.Active.Sum(active => active.HeldWrites), node.Membership.Guard.Watchdog.IsUnsafe, node.Membership.Guard.Watchdog.IsArmed,
            space?.SizeBytes, space?.ReserveBytes, space is { } now ? node.Space?.Watch.TimeToFull(now)?.TotalSeconds : null, space is null ? null : (int?)node.Space?.Watch.Level,
            [.. (node.Volumes.Multipaths ?? []).Select(PathReading.Of)], node.Guests.OnStorageError.Count(),
            node.Messages?.Now?.Others - node.Messages?.Reaches.Values.Count(isReached => !isReached),
            node.Messages?.Now is null ? null : node.Messages.Reaches.Values.Count(isReached => !isReached),
            term?.Fence.Deposed is not null)
        {
            GuestsPaused = node.Guests.PauseWarnings.Count(),
            MetadataBytes = space?.MetadataBytes, MetadataLimitBytes = space?.MetadataLimitBytes,
            ProvisionedBytes = space?.PromisedBytes, CanFill = space?.CanFill,
            WatchdogTimeoutSeconds = node.ControlArea.Timing.WatchdogTimeout.TotalSeconds,
        };
    }
}
