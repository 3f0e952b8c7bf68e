namespace OvirtSpm.Formats.Sizes;

/// <summary>Tracks a pool's growth rate and warning level. Each measurement produces a new immutable state.</summary>
/// <remarks>
/// Only guests' growth counts toward the rate, not one-time allocations by an operator. The rate is averaged over about five minutes, so a
/// single 2.5 GiB extend adds only 8.5 MiB/s. Levels have hysteresis, so that a warning is reported once per crossing rather than at each
/// extend.
/// </remarks>
/// <param name="BytesPerSecond">The guests' average growth rate; never negative.</param>
/// <param name="At">When the last measurement was made.</param>
public sealed record SpaceWatch(SpaceLevel Level, double BytesPerSecond, long AllocatedBytes, TimeSpan At, bool IsMeasured)
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(5);

    /// <summary>Warn when the pool will be full within this time, while an operator can still act.</summary>
    public static readonly TimeSpan SoonLimit = TimeSpan.FromHours(1);

    public static readonly SpaceWatch Start = new(SpaceLevel.Ample, 0, 0, TimeSpan.Zero, IsMeasured: false);

    private const int SlackPercent = 2;

    private PoolSpace Last { get; init; }

    /// <summary>
    /// The time until the pool is full at the current rate; null if it is not growing or cannot fill, or that would take
    /// ten years or more.
    /// </summary>
    public TimeSpan? TimeToFull(PoolSpace space)
    {
        if (BytesPerSecond <= 0 || !space.CanFill)
        {
            return null;
        }
        var seconds = space.FreeBytes / BytesPerSecond;
        return seconds < TimeSpan.FromDays(3650).TotalSeconds ? TimeSpan.FromSeconds(seconds) : null;
    }

    /// <param name="now">The time on any monotonic clock.</param>
    public SpaceWatch Step(PoolSpace space, TimeSpan now)
    {
        var rate = BytesPerSecond;
        if (IsMeasured && now > At)
        {
            var elapsed = (now - At).TotalSeconds;
            var weight = 1 - Math.Exp(-elapsed / Window.TotalSeconds);
            rate = Math.Max(0, rate + (((GrownBytes(space) / elapsed) - rate) * weight));
        }

        var next = this with
        {
            BytesPerSecond = rate, AllocatedBytes = space.AllocatedBytes, At = IsMeasured && now < At ? At : now,
            IsMeasured = true, Last = space,
        };
        var entered = next.LevelOf(space, 0, SoonLimit);
        // Hysteresis: a level is left only with some margin.
        var stays = next.LevelOf(space, SlackPercent, SoonLimit * 2);
        return next with { Level = entered >= Level ? entered : stays < Level ? stays : Level };
    }

    private long GrownBytes(PoolSpace space) =>
        space.GuestBytes is { } given ? given - (Last.GuestBytes ?? given)
        : space.IsChanging || Last.IsChanging || space.PromisedBytes != Last.PromisedBytes ? 0
        : space.AllocatedBytes - AllocatedBytes;

    private SpaceLevel LevelOf(PoolSpace space, int slackPercent, TimeSpan soon)
    {
        if (space.SizeBytes <= 0)
        {
            return SpaceLevel.Ample;
        }

        var slack = (long)((Int128)space.SizeBytes * slackPercent / 100);
        return space.FreeBytes < space.ExtentBytes ? SpaceLevel.Full
            : space.ReserveBytes > 0 && space.FreeBytes <= space.ReserveBytes + slack ? SpaceLevel.Reserve
            : TimeToFull(space) < soon ? SpaceLevel.Soon
            : (Int128)(space.AllocatedBytes + slack) * 100 >= (Int128)space.SizeBytes * space.Rules.WarnPercent ? SpaceLevel.Low
            : SpaceLevel.Ample;
    }
}
