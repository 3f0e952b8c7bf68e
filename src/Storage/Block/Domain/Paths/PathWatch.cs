using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>Monitors the multipath state of the domain's devices, for logs, status and the placement of extents.</summary>
/// <param name="devices">Returns the paths of all devices that this host is using.</param>
sealed class PathWatch(IMultipath multipath, Func<IReadOnlyList<string>> devices, LeaseTiming timing, TimeProvider clock, ILogger log)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>How long a queueing limit is cached. It changes only when multipathd is reconfigured.</summary>
    static readonly TimeSpan LimitInterval = TimeSpan.FromMinutes(1);

    readonly Dictionary<string, (QueueLimit Limit, TimeSpan At)> limits = [];
    IReadOnlyList<WarningReply> bypassed = [];

    /// <summary>The state of the multipath devices at the last poll. Other devices are omitted.</summary>
    public IReadOnlyList<WatchedDevice> Current { get; private set; } = [];

    public IEnumerable<WarningReply> Warnings => Current.SelectMany(device => device.Warnings(timing)).Concat(bypassed);

    public bool HasNoPath(string device) => Current.Any(one => one.Device == device && one.Map.Usable == 0);

    public Task RunAsync(BackgroundLoops loops, CancellationToken stop) =>
        loops.EveryAsync("path monitoring", Interval, () => PollAsync(stop), stop);

    public async Task PollAsync(CancellationToken stop)
    {
        var seen = new List<WatchedDevice>();
        foreach (var device in devices())
        {
            if ((multipath.Find(device) ?? RemovedNamespace(device)) is { } map)
            {
                seen.Add(new WatchedDevice(device, WithLostPaths(device, map), await LimitAsync(map, stop)));
            }
        }
        foreach (var now in seen)
        {
            LogChanges(Current.FirstOrDefault(one => one.Device == now.Device), now);
        }
        Current = seen;
        bypassed =
        [
            .. from device in devices()
               let map = multipath.MapOver(device)
               where map is not null
               select new WarningReply(WarningReply.Bad, $"the node opened {device} before {map} existed, so the failure of that one path "
                   + "stops its guests. Migrate or stop them, and restart the node"),
        ];
    }

    /// <summary>The kernel removes an NVMe namespace with its last controller. All of its paths then count as failed.</summary>
    MultipathMap? RemovedNamespace(string device) => Current.FirstOrDefault(one => one.Device == device)?.Map is { NvmeLimit: not null } map
        ? map with { Paths = [.. map.Paths.Select(path => path with { IsUsable = false })], Queues = false }
        : null;

    /// <summary>The kernel removes a failed path after dev_loss_tmo, and it may return under another name.</summary>
    MultipathMap WithLostPaths(string device, MultipathMap map)
    {
        var before = Current.FirstOrDefault(one => one.Device == device)?.Map.Paths ?? [];
        var lost = before.Where(path => !path.IsUsable).ExceptBy(map.Paths.Select(path => path.Number), path => path.Number);
        return map with { Paths = [.. map.Paths, .. lost.Take(before.Count - map.Paths.Count)] };
    }

    async Task<QueueLimit> LimitAsync(MultipathMap map, CancellationToken stop)
    {
        if (map.NvmeLimit is { } current)
        {
            return current;
        }
        var now = clock.GetElapsedTime(0);
        if (limits.TryGetValue(map.Name, out var known) && now - known.At < LimitInterval)
        {
            return known.Limit;
        }
        var limit = await multipath.QueueLimitAsync(map, stop);
        if (limit is QueueLimit.Unknown or QueueLimit.None && known.Limit is QueueLimit.For && map.Usable == 0)
        {
            // While all paths are down, multipathd reports the remaining time, and then 'off', instead of the configured limit.
            limit = known.Limit;
        }
        if (map.Usable > 0 || limit is QueueLimit.For)
        {
            limits[map.Name] = (limit, now);
        }
        return limit;
    }

    void LogChanges(WatchedDevice? before, WatchedDevice now)
    {
        foreach (var path in now.Map.Paths)
        {
            var was = before?.Map.Paths.FirstOrDefault(one => one.Number == path.Number);
            if (path.IsUsable != (was?.IsUsable ?? true))
            {
                log.Write(
                    path.IsUsable ? LogLevel.Information : LogLevel.Warning,
                    $"{now.Device}: path {path.Name} {(path.IsUsable ? "is back" : "failed")}, {now.Map.Usable} of "
                    + $"{now.Map.Paths.Count} usable");
            }
        }
        if (QueueAdvice.For(now.Map, now.Limit, timing) is { } advice && (before is null || before.Limit != now.Limit))
        {
            log.Warn(advice);
        }
    }
}
