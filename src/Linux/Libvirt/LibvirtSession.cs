using System.Text;
using System.Text.Json;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;
using static OvirtSpm.Linux.Libvirt.LibvirtCalls;

namespace OvirtSpm.Linux.Libvirt;

/// <summary>A guest monitoring session over libvirt's API. Images have libvirt's names, such as <c>vda[3]</c>.</summary>
sealed class LibvirtSession(LibvirtDomain domain, TimeProvider clock) : IGuestSession, IDisposable
{
    Task<MigrationPhase>? phaseCall;

    public GuestOrders Orders => new(ExecuteAsync);

    /// <summary>Runs a blocking call on a thread of its own, which may outlive the caller's wait.</summary>
    public static Task<T> BlockingAsync<T>(Func<T> call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public IAsyncEnumerable<GuestEvent> EventsAsync(CancellationToken stop) => domain.Events.ReadAllAsync(stop);

    public async ValueTask<BlockState> PollAsync(BlockState? last, CancellationToken stop) =>
        await CallAsync(() => ReadBlockState(last), stop);

    public Task<(string RunStatus, IReadOnlyList<DeviceStatus> Devices)> RunStateAsync(CancellationToken stop) => CallAsync(() =>
    {
        var status = RunStatus();
        return (status, Devices(Disks(), status));
    }, stop);

    /// <summary>
    /// Queries the migration phase. Callers poll and may stop waiting early, so they share a query that is still in progress.
    /// </summary>
    public Task<MigrationPhase> MigrationAsync(CancellationToken stop) =>
        (phaseCall is { IsCompleted: false } pending ? pending : phaseCall = CallAsync(Phase, CancellationToken.None)).WaitAsync(stop);

    public Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) => DoAsync(() =>
    {
        // Setting a threshold would block until the migration ends, so refuse it; the watch then polls instead.
        if (Phase() != MigrationPhase.Arrived)
        {
            throw new QmpCommandException("domblkthreshold", "GenericError", "the guest is being migrated");
        }
        domain.SetThreshold(node, offsetBytes);
    }, stop);

    public Task ResumeAsync(CancellationToken stop) => DoAsync(domain.Resume, stop);

    public Task KillAsync(CancellationToken stop) => DoAsync(domain.Destroy, stop);

    /// <summary>Closes in the background, because that is also a blocking call to libvirtd.</summary>
    public void Dispose() => _ = BlockingAsync(() =>
    {
        domain.End("the watch was stopped");
        domain.Dispose();
        return true;
    });

    static string NodeOf(DomainDisk disk, DomainLayer layer) => $"{disk.Target}[{layer.Index}]";

    static string FileOf(DomainLayer layer) => layer.Type == "network" ? $"nbd+unix:///?socket={layer.Path}" : layer.Path;

    List<DomainDisk> Disks() => [.. DomainXml.Parse(domain.Xml()).Disks.Where(disk => disk.Layers.Count > 0)];

    MigrationPhase Phase() => RunStatus() == "migrating" ? MigrationPhase.Switching : domain.JobOperation() switch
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
        (StateShutOff, _) => throw domain.End("the domain is not running"),
        _ => "paused",
    };

    IReadOnlyList<DeviceStatus> Devices(List<DomainDisk> disks, string status)
    {
        var errors = status == "io-error" ? domain.DiskErrors(disks.Count) : [];
        return [.. disks.Select(disk => new DeviceStatus(
            disk.Target, NodeOf(disk, disk.Layers[0]), !errors.TryGetValue(disk.Target, out var isFull) ? "ok" : isFull ? "nospace"
                : "failed",
            FileOf(disk.Layers[0]), disk.ReadOnly))];
    }

    BlockState ReadBlockState(BlockState? last)
    {
        var (status, disks) = (RunStatus(), Disks());
        var phase = Phase();
        var mayHaveJobs = phase == MigrationPhase.Arrived;
        var jobs = disks.ToDictionary(disk => disk, disk => mayHaveJobs && disk.Layers.Count > 1 ? domain.BlockJob(disk.Target) : null);
        // The statistics include the query that crashes QEMU 7.2 at the end of a stream job; see BlockState.
        // That query also reads the image if it has bitmaps, and a held read would block QEMU at a switchover.
        var stats = jobs.ContainsValue(PullJob) || phase is MigrationPhase.Switching or MigrationPhase.Incoming ? [] : domain.ImageStats();
        Dictionary<string, NodeDescription> nodes = [];
        Dictionary<string, long> highest = [], sizes = [];
        foreach (var disk in disks)
        {
            foreach (var (depth, layer) in disk.Layers.Index())
            {
                var (node, isKnown) = (NodeOf(disk, layer), stats.TryGetValue(layer.Index ?? "", out var image));
                var driver = layer.Type switch { "network" => "nbd", "block" => "host_device", _ => "file" };
                var isReadOnly = disk.ReadOnly || (depth > 0 && jobs[disk] is null);
                nodes[node] = new(node, driver, FileOf(layer), isReadOnly, isKnown ? image.Threshold : null);
                highest[node] = image.Highest;
                sizes[node] = isKnown ? image.Capacity : last?.Devices.FirstOrDefault(one => one.NodeName == node)?.VirtualBytes ?? 0;
            }
        }
        return new BlockState(
            status, nodes, highest, new Dictionary<string, string>(),
            [.. Devices(disks, status).Select(device => device with { VirtualBytes = sizes[device.NodeName] })])
        {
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
