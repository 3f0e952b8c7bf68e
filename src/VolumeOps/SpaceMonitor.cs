using Microsoft.Extensions.Logging;

namespace OvirtSpm.VolumeOps;

/// <summary>Tracks the pool's free space on the SPM, which reports it after each change. Each change of level is logged once.</summary>
sealed class SpaceMonitor(TimeProvider clock, ILogger log)
{
    readonly Lock guard = new();
    SpaceWatch watch = SpaceWatch.Start;

    /// <summary>Receives the message for each change of level.</summary>
    public Action<string>? OnLevel { get; init; }

    public SpaceWatch Watch
    {
        get
        {
            lock (guard)
            {
                return watch;
            }
        }
    }

    public void Observe(PoolSpace space)
    {
        (SpaceLevel Before, SpaceWatch Now) step;
        lock (guard)
        {
            step = (watch.Level, watch = watch.Step(space, TimeSpan.FromMilliseconds(clock.GetTimestamp() * 1000.0 / clock.TimestampFrequency)));
        }
        if (step.Now.Level > step.Before)
        {
            Report(step.Now.Level == SpaceLevel.Full ? LogLevel.Error : LogLevel.Warning, Describe(space, step.Now));
        }
        else if (step.Now.Level < step.Before)
        {
            var change = step.Now.Level == SpaceLevel.Ample ? "has recovered" : "has increased, but is still low";
            Report(LogLevel.Information,
                $"free space {change}: {SizeText.Format(space.FreeBytes)} of {SizeText.Format(space.SizeBytes)} are free");
        }
    }

    void Report(LogLevel level, string what)
    {
        log.Write(level, $"space: {what}");
        OnLevel?.Invoke(what);
    }

    /// <summary>The warning to show to users; null while space is ample.</summary>
    public static string? Warning(PoolSpace space, SpaceWatch watch) => watch.Level == SpaceLevel.Ample ? null : Describe(space, watch);

    static string Elsewhere(PoolSpace space) => space.UnseenBytes == 0 ? ""
        : $" ({SizeText.Format(space.UnseenBytes)} more on devices that this host cannot see)";

    static string Describe(PoolSpace space, SpaceWatch watch)
    {
        var free = $"{SizeText.Format(space.FreeBytes)} of {SizeText.Format(space.SizeBytes)} are free{Elsewhere(space)}";
        return watch.Level switch
        {
            SpaceLevel.Full => $"the pool is full{Elsewhere(space)}: guests that need space will pause. Delete volumes or enlarge the pool",
            SpaceLevel.Reserve => $"{free}, reserved for running guests: new volumes are refused. Delete volumes or enlarge the pool",
            SpaceLevel.Soon when watch.TimeToFull(space) is { } left =>
                $"{free}, enough for about {left.TotalMinutes:0} minutes at {SizeText.Format((long)watch.BytesPerSecond)} per second. " +
                "Delete volumes or enlarge the pool",
            _ =>
                $"{free}: more than {space.Rules.WarnPercent} % of the pool is allocated, or soon will be. " +
                "Delete volumes or enlarge the pool",
        };
    }
}
