using Microsoft.Extensions.Logging;

namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>Monitors the multipath state of the domain's devices, for logs and status only. It has no influence on I/O.</summary>
/// <param name="devices">Returns the paths of all devices that this host is using.</param>
sealed class PathWatch(IMultipath multipath, Func<IReadOnlyList<string>> devices, LeaseTiming timing, TimeProvider clock, ILogger log)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>How long a queueing limit is cached. It changes only when multipathd is reconfigured.</summary>
    static readonly TimeSpan LimitInterval = TimeSpan.FromMinutes(1);

    readonly Dictionary<string, (QueueLimit Limit, TimeSpan At)> limits = [];

    /// <summary>The state of the multipath devices at the last poll. Other devices are omitted.</summary>
    public IReadOnlyList<WatchedDevice> Current { get; private set; } = [];

    public IEnumerable<WarningReply> Warnings => Current.SelectMany(device => device.Warnings(timing));

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await PollAsync(stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            await Pause.ForAsync(Interval, clock, stop);
        }
    }

    public async Task PollAsync(CancellationToken stop)
    {
        var seen = new List<WatchedDevice>();
        foreach (var device in devices())
        {
            if (multipath.Find(device) is { } map)
            {
                seen.Add(new WatchedDevice(device, map, await LimitAsync(map, stop)));
            }
        }
        foreach (var now in seen)
        {
            LogChanges(Current.FirstOrDefault(one => one.Device == now.Device), now);
        }
        Current = seen;
    }

    async Task<QueueLimit> LimitAsync(MultipathMap map, CancellationToken stop)
    {
        var now = clock.GetElapsedTime(0);
        if (limits.TryGetValue(map.Name, out var known) && now - known.At < LimitInterval)
        {
            return known.Limit;
        }
        var limit = await multipath.QueueLimitAsync(map, stop);
        if (limit is QueueLimit.Unknown && known.Limit is QueueLimit.For && map.Usable == 0)
        {
            // While all paths are down, multipathd reports the remaining time instead of the configured limit.
            limit = known.Limit;
        }
        limits[map.Name] = (limit, now);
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
        if (QueueAdvice.For(now.Map.Name, now.Limit, timing) is { } advice && (before is null || before.Limit != now.Limit))
        {
            log.Warn(advice);
        }
    }
}
