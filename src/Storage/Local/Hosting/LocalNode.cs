using Microsoft.Extensions.Logging;
using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Coordination;
using OvirtSpm.Guests.Live;
using OvirtSpm.Guests.Watches;
using OvirtSpm.Health;
using OvirtSpm.Node.Hosting;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Storage.Local.Hosting;

/// <summary>The node of a local domain. It owns the domain while it runs; guests and containers keep running without it.</summary>
sealed class LocalNode : INodeService
{
    /// <summary>The reported lease margin, in seconds. There is no lease, but clients require a positive margin.</summary>
    const double Endless = 1e9;

    static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    readonly ILocalStore store;
    readonly LocalStoragePool pool;
    readonly PoolHooks hooks;
    readonly HookedPool hooked;
    readonly GuestService guests;
    readonly GrowthRefusals refused;
    readonly SpaceMonitor space;
    readonly Func<string> metrics;
    readonly NodeTasks tasks;
    readonly LocalHistory history;
    readonly (string Name, string Url) self;
    readonly OpenVolumes active;
    PollResult last = new(
        new PoolSpace(SizeBytes: 0, FreeBytes: 0, PromisedBytes: 0, Formats.Domain.SpaceTags.Default, ExtentBytes: 1), [], []);

    public LocalNode(
        ILocalStore store, LocalStoragePool pool, OpenVolumes active, GuestService guests, GrowthRefusals refused, SpaceMonitor space,
        LocalHistory history, (string Name, string Url) self, Func<string> metrics, RequestIds ids, TimeProvider clock, ILogger log,
        IHooks? hooks = null)
    {
        this.active = active;
        this.hooks = new PoolHooks(hooks, volume => Task.FromResult<string?>(LocalDescription.PathOf(volume, store)));
        hooked = new HookedPool(pool, this.hooks, pool);
        (this.store, this.pool, this.guests, this.refused, this.space, this.history, this.self, this.metrics) =
            (store, pool, guests, refused, space, history, self, metrics);
        tasks = new NodeTasks(() => hooked, ids, clock, ended => history.Note(NodeEvents.Of(ended)))
        {
            CreateMemory = Linux.SharedMemory.TryCreate,
        };
        Transfers = new NodeTransfers(tasks, () => hooked, clock);
        Hosts = new OnlyHost(self.Name);
        Loops = new BackgroundLoops(clock, log) { IsExcused = () => last.HasFailed };
    }

    public BackgroundLoops Loops { get; }

    public IHostService Hosts { get; }

    public ITaskService Tasks => tasks;

    public IDiskTransfers Transfers { get; }

    public IPoolHistory History => history;

    /// <summary>The result of the last poll of the domain's space.</summary>
    public PollResult Seen => last;

    /// <summary>Runs the node's background work until it stops.</summary>
    public async Task RunAsync(Action ready, CancellationToken stop)
    {
        await PollAsync();
        guests.Restore();
        ready();
        await Task.WhenAll(store.TendAsync(Loops, stop), Loops.EveryAsync("space monitoring", PollInterval, PollAsync, stop));
        await guests.StopAsync();
    }

    public EventNoticeReply Take(EventNotice notice) => new(false);

    public StatusReply Status()
    {
        var now = last;
        var level = space.Watch.Level >= SpaceLevel.Reserve ? WarningReply.Bad : WarningReply.Care;
        List<WarningReply> warnings =
        [
            .. refused.Warnings(),
            .. guests.PauseWarnings,
            .. now.Warnings.Select(text => new WarningReply(level, text) { Code = ProblemCode.Storage }),
            .. Loops.Warnings,
        ];
        if (SpaceMonitor.Warning(now.Space, space.Watch) is { } low)
        {
            warnings.Add(new WarningReply(level, low) { Code = ProblemCode.Space });
        }
        warnings = warnings.ConvertAll(warning => warning.OrCode(ProblemCode.Node));
        return new StatusReply(
            $"{store.Uuid}", HostId: 0, self.Name, HostReport.Leading, Generation: null, Epoch: null, Endless, LeaderId: 0, self.Name,
            self.Url, Seqno: null, now.Space.FreeBytes, IoTimeoutSeconds: 0, WatchdogTimeoutSeconds: 0,
            "none needed", FailoverBoundSeconds: 0, Commits: 0, CommittedRequests: 0, StaleWrites: 0,
            active.All, [.. warnings.Select(warning => warning.Text)], SpaceDescription.Describe(now.Space, space.Watch), Multipath: null,
            self.Url, NodeAddress.IsForOwnHostOnly(self.Url),
            Time: DateTimeOffset.UtcNow, Ranked: warnings, Kind: store.Kind);
    }

    public Task<IReadOnlyList<HostReply>> HostsAsync() => Task.FromResult<IReadOnlyList<HostReply>>(
        [new HostReply(HostId: 0, self.Name, "live", Generation: 0, self.Url, "spm", SinceSeconds: 0, Watchdog: null, Build: null,
            Preference: 0, Maintenance: false)]);

    public async Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IProgress<double>? progress = null, CancellationToken stop = default) => request switch
    {
        EventsRequest asked => (TReply)history.Answer(asked),
        ITaskRequest { IsLong: true } work => await tasks.EndOfAsync<TReply>(tasks.Begin(work)),
        VolumeChange.Resize asked => (TReply)(object)await ResizeAsync(asked, stop),
        _ => await hooked.AskAsync(request, progress, stop),
    };

    public async Task<ActivateVolumeReply> ActivateAsync(string reference, bool readOnly, bool exclusive = false)
    {
        if (exclusive)
        {
            throw Refusal.Unsupported("--exclusive locks out other hosts, and a domain on local storage has none. Omit it.");
        }
        return await hooks.ActivateAsync(reference, pool, IsActive, async () =>
        {
            var (volume, path) = await pool.AttachAsync(reference, readOnly);
            await PollAsync();
            return LocalDisk.Describe(volume, path, readOnly, LocalHomes.Of(store.Settings, volume.Notes));
        }, CancellationToken.None);
    }

    public Task<VolumeReply> DeactivateAsync(string reference, bool force = false) => hooks.DeactivateAsync(reference, pool, IsActive, async () =>
    {
        var reply = await pool.DetachAsync(reference, force);
        await PollAsync();
        return reply;
    }, CancellationToken.None);

    public Task<GuestReply> WatchGuestAsync(WatchGuestRequest request) => guests.WatchAsync(request);

    public IReadOnlyList<GuestReply> Guests() => guests.Guests();

    public async Task<IReadOnlyList<GuestReply>> ForgetGuestAsync(string name)
    {
        await guests.ForgetAsync(name);
        return guests.Guests();
    }

    public IBackupAges? Backups { get; init; }

    public string Metrics() => metrics();

    public Task<string?> RedirectToLeaderAsync(string? volumeActiveHere = null) => Task.FromResult<string?>(null);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    async Task<VolumeReply> ResizeAsync(VolumeChange.Resize asked, CancellationToken stop)
    {
        var volume = await hooked.AskAsync(asked, null, stop);
        if (active.All.FirstOrDefault(one => one.Volume == volume.Volume) is { } open)
        {
            await PollAsync();
            await LocalResize.NotifyAsync(guests, Guid.Parse(volume.Volume), open.Socket, volume.VirtualSizeBytes);
        }
        return volume;
    }

    static bool IsActive(VolumeReply volume) => volume.ActiveOn.Count > 0;

    async Task PollAsync()
    {
        try
        {
            var (volumes, there) = (await store.ListAsync(), await store.SpaceAsync());
            var now = new LocalSpace(store).Of(there, volumes);
            space.Observe(now);
            last = new PollResult(now, volumes, there.Warnings);
            active.All = [.. volumes.Where(volume => volume.Use != VolumeUse.None).Select(volume => new ActiveVolumeReply(
                volume.Name, volume.Use == VolumeUse.Read, store.PathOf(volume), volume.AllocatedBytes, Math.Max(volume.Notes.SizeBytes, volume.AllocatedBytes), 0, 0))];
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            last = last with { Warnings = [$"{store.Place} cannot be read: {failed.Message}"], HasFailed = true };
        }
    }

    internal sealed record PollResult(
        PoolSpace Space, IReadOnlyList<StoredVolume> Volumes, IReadOnlyList<string> Warnings, bool HasFailed = false);
}
