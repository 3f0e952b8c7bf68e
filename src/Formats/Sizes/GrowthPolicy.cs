using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Sizes;

/// <summary>
/// L2: computes a thin volume's initial size, the size of each extend, and when to request it. It does no I/O and reads no clock.
/// </summary>
/// <remarks>
/// <b>Watermark</b>: the free space at which an extend is requested. The guest writes another rate × latency before it takes effect, so
/// <c>watermark = max(minimum, factor × rate × latency)</c>.
/// <b>Chunk</b>: what one extend adds. It should last a while, to keep commits rare, and be at least a watermark, or the guest may already
/// be past the new threshold: <c>chunk = max(minimum, rate × span, watermark)</c>, rounded up to extents, at most the maximum chunk.
/// <b>Headroom</b> then raises the watermark, not the chunk, so that a writing guest outlasts a change of the SPM.
/// <b>Target</b>: <c>max(size + chunk, written + watermark + 1 extent)</c>, rounded up, at most the ceiling of <see cref="Plan"/>.
/// <b>Threshold</b>: target − watermark.
/// <para> Example without headroom: the default policy, a guest at 400 MiB/s, extends that take at most 10 ms, and a 1 GiB LV. 4 × rate ×
/// latency = 16 MiB is below the minimum, so the watermark is 64 MiB (160 ms of writing). rate × span = 400 MiB = 3.125 extents, so the
/// chunk is 512 MiB. The target is 1.5 GiB and the threshold 1.4375 GiB, giving about one extend per second. An idle guest would get one
/// extent, 128 MiB. Even before a rate is measured, a guest can write watermark ÷ latency = 6400 MiB/s without reaching the end. oVirt
/// allows 2048 MiB ÷ 1.15 s = 1780 MiB/s, with 20 times the space. </para>
/// </remarks>
/// <param name="Name">The display name.</param>
/// <param name="InitialBytes">Size of a new thin volume's LV.</param>
/// <param name="MinimumChunkBytes">The least one extend adds.</param>
/// <param name="MaximumChunkBytes">
/// The most that one extend adds, unless the write position or headroom needs more; also the highest watermark without headroom.
/// </param>
/// <param name="ChunkSpan">For how long a chunk should last at the measured rate; zero: the chunk does not depend on it.</param>
/// <param name="MinimumWatermarkBytes">The lower bound of the watermark.</param>
/// <param name="LatencyFactor">The watermark as a multiple of rate × latency; 0 for a fixed watermark.</param>
/// <param name="ExtentBytes">The group's extent size.</param>
public sealed record GrowthPolicy(
    string Name,
    long InitialBytes,
    long MinimumChunkBytes,
    long MaximumChunkBytes,
    TimeSpan ChunkSpan,
    long MinimumWatermarkBytes,
    int LatencyFactor,
    long ExtentBytes = DomainLimits.ExtentBytes)
{
    public const long OvirtChunkBytes = 2560L << 20;

    /// <summary>Small steps: our extend takes milliseconds, so space is handed out when it is needed.</summary>
    public static readonly GrowthPolicy Default = new(
        "adaptive",
        InitialBytes: DomainLimits.ExtentBytes,
        MinimumChunkBytes: DomainLimits.ExtentBytes,
        MaximumChunkBytes: OvirtChunkBytes,
        ChunkSpan: TimeSpan.FromSeconds(1),
        MinimumWatermarkBytes: DomainLimits.ExtentBytes / 2,
        LatencyFactor: 4);

    /// <summary>How long a writing guest should be able to continue without an SPM.</summary>
    public static readonly TimeSpan HeadroomSpan = TimeSpan.FromSeconds(15);

    private const long MaximumHeadroomBytes = 8L << 30;

    /// <summary>One disk gets at most a quarter of the spare space, so that all headroom shrinks as the pool fills.</summary>
    private const int SpareShares = 4;

    /// <summary>Higher rates and latencies are measurement errors, and are clamped.</summary>
    private const double HighestRate = 1L << 40;
    private static readonly TimeSpan LongestLatency = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The LV size of a new thin volume: the smaller of the initial size and the capacity, rounded up to at least one extent.
    /// </summary>
    public long Initial(long capacityBytes) =>
        Math.Max(ExtentBytes, CowSizes.RoundUp(Math.Min(InitialBytes, capacityBytes), ExtentBytes));

    /// <param name="spareBytes">See <see cref="PoolSpace.SpareBytes"/>.</param>
    public static long HeadroomBytes(double sustainedBytesPerSecond, long spareBytes) => (long)Math.Min(
        Rate(sustainedBytesPerSecond) * HeadroomSpan.TotalSeconds, LargestHeadroomBytes(spareBytes));

    /// <inheritdoc cref="HeadroomBytes"/>
    public static long LargestHeadroomBytes(long spareBytes) => Math.Clamp(spareBytes / SpareShares, 0, MaximumHeadroomBytes);

    /// <param name="sizeBytes">The LV's current size.</param>
    /// <param name="maximumBytes">The size limit, such as <see cref="CowSizes.MaximumBytes"/>.</param>
    /// <param name="bytesPerSecond">The measured write rate. 0, a negative value or NaN means unknown.</param>
    /// <param name="latency">The measured time from a threshold event until the new space is usable; zero if unknown.</param>
    /// <param name="writtenBytes">How far the guest has written or wants to write; 0 when unknown.</param>
    /// <returns>The next size, even if the volume still has room; the caller decides when to request it.</returns>
    public GrowthStep Next(
        long sizeBytes, long maximumBytes, double bytesPerSecond, TimeSpan latency, long writtenBytes = 0, long headroomBytes = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(sizeBytes);
        var computed = Compute(bytesPerSecond, latency, headroomBytes);

        // Saturating: a corrupt image may report having written at any offset, and its size must not wrap round to a small one.
        var wanted = Math.Max(
            Add(sizeBytes, computed.ChunkBytes), writtenBytes > 0 ? Add(Add(writtenBytes, computed.WatermarkBytes), ExtentBytes) : 0);
        var limit = Math.Max(sizeBytes, Math.Min(maximumBytes, CowSizes.LargestCapacityBytes));
        var target = wanted >= limit ? limit : Math.Min(CowSizes.RoundUp(wanted, ExtentBytes), limit);
        return new GrowthStep(target, Threshold(target, maximumBytes, computed.WatermarkBytes));
    }

    /// <summary>The write threshold for a volume at its current size; null at the maximum.</summary>
    public long? ThresholdBytes(long sizeBytes, long maximumBytes, double bytesPerSecond, TimeSpan latency, long headroomBytes = 0) =>
        Threshold(sizeBytes, maximumBytes, Compute(bytesPerSecond, latency, headroomBytes).WatermarkBytes);

    /// <summary>R45: a volume stops at its nominal size. Only an image that reaches it gets more, at most a tenth at a time.</summary>
    /// <returns>The next size, and the threshold for the present one.</returns>
    public (long TargetBytes, long? ThresholdBytes) Plan(
        long sizeBytes, long nominalBytes, long limitBytes, double bytesPerSecond, TimeSpan latency, long writtenBytes, long headroomBytes)
    {
        var isBeyond = sizeBytes >= nominalBytes;
        var ceiling = Math.Min(limitBytes, isBeyond ? CowSizes.RoundUp(sizeBytes + (sizeBytes / 10), ExtentBytes) : nominalBytes);
        var threshold = ThresholdBytes(sizeBytes, ceiling, bytesPerSecond, latency, headroomBytes);
        return (
            Next(sizeBytes, ceiling, bytesPerSecond, latency, writtenBytes, headroomBytes).TargetBytes,
            // Keep the threshold within the last 1/32, so that a full but unfragmented image does not trigger an extend.
            isBeyond && threshold is { } usual ? Math.Max(usual, sizeBytes - (sizeBytes / 32)) : threshold);
    }

    /// <summary>The free space at which an extend is requested, without headroom.</summary>
    public long WatermarkBytes(double bytesPerSecond, TimeSpan latency) => Compute(bytesPerSecond, latency).WatermarkBytes;

    /// <summary>Computes the watermark and the chunk, with all intermediate values.</summary>
    public GrowthArithmetic Compute(double bytesPerSecond, TimeSpan latency, long headroomBytes = 0)
    {
        var rate = Rate(bytesPerSecond);
        var seconds = Math.Clamp(latency.TotalSeconds, 0, LongestLatency.TotalSeconds);
        var awaited = (long)Math.Ceiling(Math.Min(LatencyFactor * rate * seconds, MaximumChunkBytes));
        var lasting = (long)Math.Min(rate * ChunkSpan.TotalSeconds, MaximumChunkBytes);
        var watermark = Math.Max(MinimumWatermarkBytes, awaited);
        return new GrowthArithmetic(
            rate, TimeSpan.FromSeconds(seconds), LatencyFactor, awaited, MinimumWatermarkBytes, Math.Max(watermark, headroomBytes),
            ChunkSpan, lasting, MinimumChunkBytes, MaximumChunkBytes,
            CowSizes.RoundUp(Math.Max(Math.Max(MinimumChunkBytes, lasting), watermark), ExtentBytes));
    }

    /// <summary>The write threshold, or null at the maximum size. It is at least 1, because 0 disables the threshold in QEMU.</summary>
    private static long? Threshold(long size, long maximum, long watermark) => size >= maximum ? null : Math.Max(1, size - watermark);

    private static double Rate(double bytesPerSecond) => double.IsNaN(bytesPerSecond) ? 0 : Math.Clamp(bytesPerSecond, 0, HighestRate);

    private static long Add(long a, long b) => a > long.MaxValue - b ? long.MaxValue : a + b;
}
