using System.Net;
using OvirtSpm.Api.Channels;
using OvirtSpm.Linux;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Setup;

namespace OvirtSpm.Node.Startup;

/// <summary>A shared domain in a node: the host holds a host id and competes for the SPM role.</summary>
sealed class SharedRuntime : IDomainRuntime
{
    readonly IControlArea area;
    readonly NodeServices services;
    readonly IdentityFiles files;
    readonly HostNode node;
    readonly NodeService service;
    readonly KindParts kind;
    readonly IDisposable? guard;

    SharedRuntime(IControlArea area, Func<NodeParts, KindParts> parts, NodeServices services, IdentityFiles files)
    {
        (this.area, this.services, this.files) = (area, services, files);
        (node, service, kind, Background) = NodeComposition.CreateNode(services, area, parts);
        guard = kind.Guard();
        Peers = node.Messages?.Members is { } members
            ? new(members, new Forwarder(members, Service.Status), node.RemoteAuth,
                new OtherHosts(members, services.Options.InsecureListen))
            : null;
    }

    public Guid Uuid => area.Uuid;

    public INodeService Service => service;

    public PoolPeers? Peers { get; }

    public TransferDelegate? TransferDelegate => service.TransferDelegate;

    public BackgroundLoops Loops => node.Loops;

    public IReadOnlyList<PeriodicService> Background { get; }

    /// <param name="area">Owned by the result.</param>
    public static async Task<SharedRuntime> CreateAsync(IControlArea area, Func<NodeParts, KindParts> parts, NodeServices services)
    {
        var (options, taken) = (services.Options, services.TakenHostIds);
        RefuseOtherTimeouts(options, area.Timing);
        var url = services.Address.Value.Url;
        var self = new HostIdentity(options.HostId, options.Name!, options.State, MachineId.Read(options.State), BootId.Read(), url, "");
        var files = new IdentityFiles(self, area.Uuid);
        var claim = files.ReadClaim() with
        {
            HasRandomPort = IPEndPoint.Parse(options.Listen).Port == 0, OwnsAddress = () => OwnAddress.LeadsHere(url),
        };
        var traces = await HostTrace.ReadAsync(area, claim);
        var verdict = new HostRecognition(claim).Decide([.. traces.Where(trace => !taken.Contains(trace.Id))]);
        foreach (var warning in verdict.Warnings)
        {
            services.Log.Warn(warning);
        }
        if (options.HostId == 0)
        {
            options.HostId = verdict.HostId > 0 ? verdict.HostId : await HostIdChoice.FindAsync(area, options.Name!, taken);
            files.Chosen.Keep(options.HostId, services.Log);
        }
        return new SharedRuntime(area, parts, services, files);
    }

    public void Announce(string listening)
    {
        var address = services.Address.Value;
        services.Log.Info($"node '{services.Options.Name}' of domain {area.Uuid}, API at {node.Membership.Identity.Show(address.Url)}");
        if (address.Explain() is { } limited)
        {
            services.Log.Info(limited);
        }
        if (services.Options.WarmUp)
        {
            _ = Warmup.RunAsync(listening);
            _ = TakeoverWarmup.RunAsync(ThisHost.BootClock, ThisHost.Choice, kind.WarmUpCommit);
        }
    }

    /// <remarks>Live tasks stop first and are not awaited: they must not mistake a stopping node for a stopped guest.</remarks>
    public async Task RunAsync(Action ready, CancellationToken stop)
    {
        using var ending = new CancellationTokenSource();
        _ = service.GuestParts?.RunAsync(ending.Token).NoteDefects("the services for guests");
        var running = RunNodeAsync(ready, ending.Token);
        // R57: the node will not join, and the units that are ordered after it must not wait for that.
        _ = area.Halt.Raised.ContinueWith(_ => ready(), TaskScheduler.Default);
        var stopped = Task.Delay(Timeout.InfiniteTimeSpan, ThisHost.BootClock, stop);
        var cause = await Task.WhenAny(running, stopped, kind.MustRestart);
        if (cause == stopped)
        {
            await (service.GuestParts?.Idle.ReleaseAsync() ?? Task.CompletedTask);
        }
        ending.Cancel();
        await running;
        if (cause == kind.MustRestart)
        {
            // R7: the next process cannot see this one's lock on the former device.
            await area.WhenAllWritesReturnedAsync();
            throw await kind.MustRestart;
        }
    }

    public async ValueTask DisposeAsync()
    {
        using (area)
        using (guard)
        using (Peers?.Forwarder)
        {
            await (Peers?.Others.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    async Task RunNodeAsync(Action ready, CancellationToken stop)
    {
        try
        {
            await node.RunAsync(Joined, stop);
        }
        catch (Refusal refusal) when (refusal.IsHeldByTwin)
        {
            files.RememberTwin(services.Log);
            throw;
        }

        void Joined()
        {
            files.ForgetTwin(services.Log);
            // The name lookup may hang, and must not delay the first renewal.
            _ = Task.Run(() => files.RememberAddress(OwnAddress.LeadsHere(services.Address.Value.Url), services.Log), stop);
            ready();
        }
    }

    /// <summary>R19: a host with different timeouts could still be writing when its peers consider it dead.</summary>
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
}
