using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Channels;
using OvirtSpm.Api.Http;
using OvirtSpm.Coordination;
using OvirtSpm.Health;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Auth;
using OvirtSpm.Node.Metrics;
using OvirtSpm.SpmNode.Gateway;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.WholeGuests;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The node process: starts and stops its API and background loops in the right order.</summary>
static class NodeHost
{
    /// <summary>
    /// How long requests in progress may continue after the host id is released. A client that is waiting for a task then has to use
    /// another node.
    /// </summary>
    static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(30);

    /// <summary>R62: no disk is extended until this process has exited. A node that has never joined only holds requests.</summary>
    static readonly TimeSpan ClientTimeoutInRestart = TimeSpan.FromSeconds(0.25);

    /// <param name="find">Locates the node's domain.</param>
    public static async Task<int> RunAsync(NodeOptions options, Func<DomainAddress, DomainPlace> find, CancellationToken stop)
    {
        DescriptorStore.Open();
        var log = NodeLog.Open(options.LogLevel);
        try
        {
            return await RunWithHostIdAsync(options, find, log, stop);
        }
        catch (IOException failed) when (StateDirectory.IsUnwritable(failed) && StateDirectory.Problem(options.State) is { } problem)
        {
            throw Refusal.Unavailable($"{failed.Message.TrimEnd('.')}: {problem}.");
        }
        catch (Exception failed)
        {
            Defects.Note(failed, "the node");
            throw;
        }
    }

    static async Task<int> RunWithHostIdAsync(
        NodeOptions options, Func<DomainAddress, DomainPlace> find, ILogger log, CancellationToken stop)
    {
        if (options.HostId != 0)
        {
            return await RunAsync(options, find, [], log, stop);
        }
        for (var taken = new HashSet<int>(); ; log.Info(
            $"host id {options.HostId} was just taken by another host; looking for another one"))
        {
            try
            {
                options.HostId = 0;
                return await RunAsync(options, find, taken, log, stop);
            }
            catch (Refusal refusal) when (refusal.IsHostIdTaken && taken.Add(options.HostId))
            {
                // Two hosts that join simultaneously choose the same host id. The one that loses the lease tries another.
            }
        }
    }

    /// <param name="taken">Host ids to skip when choosing one.</param>
    static async Task<int> RunAsync(
        NodeOptions options, Func<DomainAddress, DomainPlace> find, HashSet<int> taken, ILogger log, CancellationToken stop)
    {
        using var stateLock = LockState(options.State, log);
        var service = new ServiceStatus(new SystemdNotifier(), log);
        using var readiness = service.LimitStartup(TimeProvider.System);
        if (!await service.AwaitAsync(() => WhyMissing(() => find(options.Domain())), stop))
        {
            return 0;
        }
        var attached = HostDomains.Read().Of(options);
        // The setting describes the host, so that of node.json holds for all its domains.
        options.RestartGuests |= attached is not null && HostDomains.Read().Find(DomainSet.First)?.Options.RestartGuests == true;
        options.OtherNodes = () => HostDomains.Read().Beside(options).Select(other => other.Url);
        options.MainNode = () => HostDomains.Read().MainBeside(options)?.Url;
        var listener = new Lazy<Socket>(() => Listen(options.Listen));
        try
        {
            var address = new Lazy<NodeAddress>(() =>
                attached?.SharedAddress ?? NodeAddress.Of(options.AdvertiseUrl, (IPEndPoint)listener.Value.LocalEndPoint!));
            var meter = new Meter(NodeMetrics.MeterName);
            using var page = new MetricsPage(meter);
            using var metrics = new NodeMetrics(meter);
            await using var domain = await find(options.Domain()).AttachAsync(new(options, address, metrics, page, taken, log), stop);
            if (options.Uuid is { } expected && $"{domain.Uuid}" is var found && found != expected)
            {
                throw Refusal.Conflict($"{options.Lun} holds domain {found}, but the settings are for {expected}. Connect the right "
                    + "storage, or detach the domain and attach it again.");
            }
            using var gateway = attached is null ? null : ApiSocket.Open(SocketPlace.OfGateway(options.State), null, log)
                ?? throw Refusal.Unavailable("the socket for this host's gateway cannot be created; the warning above has the cause.");
            var port = attached?.SharedAddress is null ? listener.Value : null;
            var hooks = new HealthHooks(new HookFolder(log.Warn, ThisHost.BootClock), domain.Uuid, attached?.Name ?? DomainSet.First);
            await ServeAsync(options, domain, port, gateway?.Listener, address.Value.Url, service, metrics, hooks, log, stop);
            return 0;
        }
        finally
        {
            (listener.IsValueCreated ? listener.Value : null)?.Dispose();
        }
    }

    static async Task ServeAsync(
        NodeOptions options, IDomainRuntime domain, Socket? listener, Socket? gateway, string url, ServiceStatus service,
        NodeMetrics metrics, HealthHooks hooks, ILogger log, CancellationToken stop)
    {
        using var local = ApiSocket.Open(SocketPlace.OfApi(options.State), options.AdminGroup, log);
        var peers = domain.Peers;
        var self = local is null ? url : LocalSocket.AddressOf(SocketPlace.OfApi(options.State));
        var disks = new DiskService(domain.Service, self, () => HostDomains.Read().Nodes, new GuestOperations());
        var health = new HealthWatch(
            new NodePoolSource(domain.Service, peers?.Others, disks), domain.Service.History.Note, hooks.RunAsync, ThisHost.BootClock);
        metrics.Health = () => health.Last;
        metrics.Guests.Verdicts = () => health.Guests;
        PeriodicService[] background =
        [
            .. domain.Background, health.RunAsync, (loops, ended) => service.RunAsync(domain.Service, loops, ended),
            IdleMemory.ReleaseAsync,
        ];
        using var lifetime = new NodeLifetime(
            () =>
            {
                WriteUrl(options.State, url, log);
                domain.Announce(
                    listener is null ? LocalSocket.AddressOf(SocketPlace.OfApi(options.State)) : $"http://{listener.LocalEndPoint}");
            },
            ending => domain.RunAsync(service.Ready, ending),
            ended => Task.WhenAll(background.Select(run => run(domain.Loops, ended))),
            () => options.IsRestarting() || domain.Service.IsJoining ? ClientTimeoutInRestart : ClientTimeout);
        await using var app = ApiServer.Build(listener, domain.Service, lifetime, new ApiServerOptions(
            new LocalCallers(options.InsecureListen, options.Loopback == "open", options.AdminGroup is not null, ThisHost.BootClock),
            [options.Name!, new Uri(url).Host, .. ThisHost.Names()], local?.Listener, peers?.Members, peers?.Forwarder, peers?.Auth,
            NodeLog.OpenAudit(), peers?.Others)
        {
            Gateway = gateway, OwnPath = DomainPath.Of(new Uri(url).AbsolutePath), Memory = AlignedBufferPool.Shared,
            Channels = new NodeChannels(domain.Service, domain.TransferDelegate, SharedMemory.TryOpen, ThisHost.BootClock),
            OpenMemory = SharedMemory.TryOpen,
            Disks = disks, Guests = new WholeGuestService(domain.Service, self, () => HostDomains.Read().Nodes), Loops = domain.Loops,
        });
        if (gateway is not null && peers?.Auth is AuthorityKeeper authority)
        {
            app.MapGet(AccessCopy.Route, Role.Admin, (HttpContext http) => Access.CallerOf(http) == NodeLinks.Gateway
                ? authority.CopyAsync() : throw new Refusal(RefusalCode.Denied, "this route is only for the host's gateway."));
        }
        using var stopping = app.Lifetime.ApplicationStopping.Register(service.Stopping);
        try
        {
            await lifetime.RunAsync(app, stop);
        }
        finally
        {
            RemoveUrl(options.State);
        }
    }

    /// <returns>What is missing; null if the device exists, regardless of its contents, or if the directory contains a domain.</returns>
    internal static string? WhyMissing(Func<DomainPlace> find)
    {
        try
        {
            return find().WhyMissing();
        }
        catch (Refusal absent)
        {
            // Invalid means that the directory has several domains. Waiting does not help, so let the open report it.
            return absent.Code == RefusalCode.Invalid ? null : absent.Message;
        }
    }

    /// <summary>R30: locks the state directory, because a second process using it would be indistinguishable from this node.</summary>
    /// <returns>Null if the lock file cannot be created. The lock of R7 still keeps two processes from one host id.</returns>
    static FileStream? LockState(string state, ILogger log)
    {
        var path = Path.Combine(state, "lock");
        try
        {
            try
            {
                Directory.CreateDirectory(state);
                return LockFile.Take(path);
            }
            catch (IOException failed) when (StateDirectory.IsUnwritable(failed))
            {
                log.Warn(StateDirectory.Problem(state) ?? failed.Message);
                return File.Exists(path) ? new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.None) : null;
            }
        }
        catch (IOException held) when (held.HResult == Errno.EAGAIN)
        {
            throw Refusal.Conflict($"another node is running with the state directory {state}. Stop it, or give this one its own --state.");
        }
        catch (IOException failed)
        {
            throw Refusal.Conflict(
                $"the state directory {state} cannot be used: {failed.Message.TrimEnd('.')}. Repair it, or correct --state.");
        }
    }

    /// <summary>Binds the API port early, so that the host record contains the address that is really in use.</summary>
    /// <remarks>
    /// ReuseAddress is not set: .NET would also set SO_REUSEPORT, so a second node on this address would receive some of this node's
    /// connections. Binding works without it even while old connections are still closing.
    /// </remarks>
    internal static Socket Listen(string address)
    {
        var endpoint = IPEndPoint.Parse(address);
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(endpoint);
            // Every client speaks first, so a probe, which sends nothing, need not wake this process.
            const int TcpDeferAccept = 9, Seconds = 1;
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpDeferAccept, BitConverter.GetBytes(Seconds));
            socket.Listen(512);
            return socket;
        }
        catch (SocketException failed)
        {
            socket.Dispose();
            throw Refusal.Conflict(
                $"the API cannot listen on {address}: {failed.Message}. {ListenAdvice(failed.SocketErrorCode, endpoint)}");
        }
    }

    static string ListenAdvice(SocketError error, IPEndPoint endpoint)
    {
        if (error != SocketError.AddressNotAvailable)
        {
            return "Choose another port with --listen.";
        }
        var options = ThisHost.Addresses().Select(own => $"--listen {new IPEndPoint(own, endpoint.Port)}")
            .DefaultIfEmpty($"--listen ADDRESS:{endpoint.Port}");
        return $"{endpoint.Address} is not an address of this host. If the address has changed, correct 'listen' in the node's settings, "
            + $"or start it with {string.Join(" or ", options)}.";
    }

    static void RemoveUrl(string state)
    {
        try
        {
            File.Delete(Path.Combine(state, "url"));
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // A killed node leaves the file behind, too.
        }
    }

    static void WriteUrl(string state, string url, ILogger log)
    {
        try
        {
            FileReplacement.WriteUnflushed(Path.Combine(state, "url"), url);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // Guests need the node even when the host's disk is full.
            log.Warn("the address of this node could not be saved, so commands find the node only at its socket, as root: "
                + (StateDirectory.Problem(state) ?? failed.Message));
        }
    }
}
