using System.Text;
using System.Text.Json;
using OvirtSpm.Coordination;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;
using static OvirtSpm.Linux.Libvirt.LibvirtCalls;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>A guest monitoring session over libvirt's API. Images have libvirt's names, such as <c>vda[3]</c>.</summary>
sealed class LibvirtSession(LibvirtDomain domain, StatusFiles statusFiles, TimeProvider clock) : IGuestSession, IDisposable
{
    readonly SharedRun<Task<MigrationPhase>> phaseCall = new();
    readonly IDisposable following = domain.Follow(statusFiles);

    public GuestOrders Orders => field ??= new(ExecuteAsync);

    /// <summary>Runs a blocking call on a thread of its own, which may outlive the caller's wait.</summary>
    public static Task<T> BlockingAsync<T>(Func<T> call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public IAsyncEnumerable<GuestEvent> EventsAsync(CancellationToken stop) => domain.Events.ReadAllAsync(stop);

    public async ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop) =>
        await CallAsync(() => ReadBlockState(last, scope), stop);

    public Task<string> RunStatusAsync(CancellationToken stop) => CallAsync(RunStatus, stop);

    /// <summary>
    /// Queries the migration phase. Callers poll and may stop waiting early, so they share a query that is still in progress.
    /// </summary>
    public Task<MigrationPhase> MigrationAsync(CancellationToken stop) =>
        phaseCall.Join(() => CallAsync(Phase, CancellationToken.None)).WaitAsync(stop);

    public Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) => DoAsync(() =>
    {
        // Setting a threshold would block until the migration ends, so refuse it; the watch then polls instead.
        if (Phase() != MigrationPhase.Arrived)
        {
            throw new QmpCommandException("domblkthreshold", "GenericError", "the guest is being migrated");
        }
        domain.SetThreshold(node, offsetBytes);
    }, stop);

    public Task PauseAsync(CancellationToken stop) => DoAsync(domain.Suspend, stop);

    public Task ResumeAsync(CancellationToken stop) => DoAsync(domain.Resume, stop);

    public Task KillAsync(CancellationToken stop) => DoAsync(domain.Destroy, stop);

    /// <summary>Closes in the background, because that is also a blocking call to libvirtd.</summary>
    public void Dispose() => _ = BlockingAsync(() =>
    {
        following.Dispose();
        domain.End("the watch was stopped");
        domain.Dispose();
        return true;
    });

    static string NodeOf(DomainDisk disk, DomainLayer layer) => $"{disk.Target}[{layer.Index}]";

    static string FileOf(DomainLayer layer) => layer.Type == "network" ? $"nbd+unix:///?socket={layer.Path}" : layer.Path;

    /// <remarks>libvirt does not report the base of a commit below the top, which is the third layer or a lower one.</remarks>
    static string? JobTargetOf(DomainDisk disk, int? job) =>
        (job == CommitJob ? disk.Layers.ElementAtOrDefault(2) : disk.Mirror) is { } target ? FileOf(target) : null;

    List<DomainDisk> Disks() => [.. DomainXml.Parse(domain.Xml()).Disks.Where(disk => disk.Layers.Count > 0)];

    /// <remarks>From libvirt 9.2 on, a source that could not resume after a migration has the reason of an API error.</remarks>
    MigrationPhase Phase() => RunStatus() == "migrating" || domain.State() == (StatePaused, PausedByApiError)
        ? MigrationPhase.Switching : PhaseOfJob();

    MigrationPhase PhaseOfJob() => domain.JobOperation() switch
    {
        null => MigrationPhase.Incoming,
        // A guest that was already paused keeps its pause reason during the switchover, so treat any pause as a switchover.
        MigrationOut => RunStatus() == "running" ? MigrationPhase.Sending : MigrationPhase.Switching,
        _ => MigrationPhase.Arrived,
    };

    string RunStatus() => domain.State() switch
    {
        (StateRunning, _) => "running",
        (StatePaused, PausedOnError) => "io-error",
        (StatePaused, PausedForMigration or PausedPostCopy or PausedPostCopyFailed) => "migrating",
        (StateCrashed, _) or (StatePaused, PausedByPanic) => "guest-panicked",
        (StatePaused, PausedByWatchdog) => "watchdog",
        // libvirt has no reason for a pause that QEMU has begun by itself.
        (StatePaused, PausedUnknown or PausedByApiError) => "internal-error",
        (StateShutOff, _) => throw domain.End("the domain is not running"),
        _ => "paused",
    };

    static string IoStatusOf(Dictionary<string, bool> errors, DomainDisk disk)
    {
        if (!errors.TryGetValue(disk.Target, out var isFull))
        {
            return "ok";
        }
        return isFull ? "nospace" : "failed";
    }

    static bool HasSameNodes(BlockState last, Dictionary<string, NodeDescription> nodes) => last.Nodes.Count == nodes.Count
        && last.Nodes.Values.All(node => nodes.GetValueOrDefault(node.NodeName) == node with { WriteThresholdBytes = null });

    static Dictionary<string, NodeDescription> NodesOf(List<DomainDisk> disks, Dictionary<DomainDisk, int?> jobs)
    {
        Dictionary<string, NodeDescription> nodes = [];
        foreach (var disk in disks)
        {
            foreach (var (depth, layer) in disk.Layers.Index())
            {
                var driver = layer.Type switch { "network" => "nbd", "block" => "host_device", _ => "file" };
                var isReadOnly = disk.ReadOnly || (depth > 0 && jobs[disk] is null);
                nodes[NodeOf(disk, layer)] = new(NodeOf(disk, layer), driver, FileOf(layer), isReadOnly, null);
            }
        }
        return nodes;
    }

    BlockState ReadBlockState(BlockState? last, PollScope scope)
    {
        var (status, disks) = (RunStatus(), Disks());
        var phase = Phase();
        var mayHaveJobs = phase == MigrationPhase.Arrived;
        var jobs = disks.ToDictionary(disk => disk, disk => mayHaveJobs && disk.Layers.Count > 1 ? domain.BlockJob(disk.Target) : null);
        var nodes = NodesOf(disks, jobs);
        var errors = scope.HasFlag(PollScope.IoStatusIfPaused) && status == "io-error" ? domain.DiskErrors(disks.Count) : null;

        // For the statistics, libvirt has QEMU describe all nodes, which is slow on a long chain; see NodeCache.
        var needsStats = scope.HasFlag(PollScope.Images) || errors is not null
            || last is not { LacksImages: false } || !HasSameNodes(last, nodes);
        // That query crashes QEMU 7.2 at the end of a stream job; see BlockPoll.
        // It also reads the image if it has bitmaps, and a held read would block QEMU at a switchover.
        var mayQuery = !jobs.ContainsValue(PullJob) && phase is not (MigrationPhase.Switching or MigrationPhase.Incoming);
        var stats = needsStats && mayQuery ? domain.ImageStats() : [];

        Dictionary<string, long> highest = [];
        List<DeviceStatus> devices = [];
        foreach (var disk in disks)
        {
            foreach (var layer in disk.Layers)
            {
                if (stats.TryGetValue(layer.Index ?? "", out var image))
                {
                    var node = NodeOf(disk, layer);
                    (nodes[node], highest[node]) = (nodes[node] with { WriteThresholdBytes = image.Threshold }, image.Highest);
                }
            }
            var top = NodeOf(disk, disk.Layers[0]);
            var lastBytes = last?.Devices.FirstOrDefault(one => one.NodeName == top)?.VirtualBytes ?? 0;
            devices.Add(new(disk.Target, top, disk.ReadOnly)
            {
                VirtualBytes = stats.TryGetValue(disk.Layers[0].Index ?? "", out var measured) ? measured.Capacity : lastBytes,
                IoStatus = errors is null ? "" : IoStatusOf(errors, disk),
                Alias = disk.Alias,
                JobTarget = JobTargetOf(disk, jobs[disk]),
            });
        }
        return new BlockState(status, nodes, highest, new Dictionary<string, string>(), devices)
        {
            HasIoStatus = errors is not null,
            LacksImages = needsStats && stats.Count == 0,
            Backing = disks.SelectMany(disk =>
                disk.Layers.Skip(1).Select(layer => (Top: NodeOf(disk, disk.Layers[0]), File: FileOf(layer))))
                .ToLookup(one => one.Top, one => one.File),
        };
    }

    async Task<JsonElement> ExecuteAsync(string command, JsonElement? arguments)
    {
        DiagnosticLog.Qmp.Debug($"command through libvirt: {command}");
        var line = $$"""{"execute":"{{command}}","arguments":{{arguments?.GetRawText() ?? "{}"}}}""";
        return QmpParser.Parse(Encoding.UTF8.GetBytes(await CallAsync(() => domain.MonitorCommand(line), default)), 0) switch
        {
            QmpMessage.Return done => done.Value,
            QmpMessage.Error refused => throw new QmpCommandException(command, refused.ErrorClass, refused.Description),
            _ => throw new QmpSessionException($"libvirt returned no reply to '{command}'"),
        };
    }

    Task<bool> DoAsync(Action call, CancellationToken stop) => CallAsync(() =>
    {
        call();
        return true;
    }, stop);

    async Task<T> CallAsync<T>(Func<T> call, CancellationToken stop)
    {
        var limit = QmpLimits.Default.CommandTimeout;
        try
        {
            return await BlockingAsync(() =>
            {
                var isHeld = false;
                domain.DangerousAddRef(ref isHeld);
                try
                {
                    return call();
                }
                finally
                {
                    domain.DangerousRelease();
                }
            }).WaitAsync(limit, clock, stop);
        }
        catch (Exception failed) when (failed is TimeoutException or ObjectDisposedException or Refusal)
        {
            throw new QmpSessionException(
                failed is TimeoutException ? $"libvirt did not respond within {limit.TotalSeconds:0} s"
                : failed is Refusal ? failed.Message : "the connection to libvirt is closed");
        }
    }
}
