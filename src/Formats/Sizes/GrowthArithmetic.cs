namespace OvirtSpm.Formats.Sizes;

/// <summary>A watermark and a chunk size, with the measurements and limits from which they were computed.</summary>
/// <remarks>
/// <code>
/// awaited    = factor × rate × latency, at most the maximum chunk      watermark = max(minimum watermark, awaited)
/// lasting    = rate × span, at most the maximum chunk                  chunk     = max(minimum chunk, lasting, watermark), whole extents
/// </code>
/// </remarks>
/// <param name="BytesPerSecond">The guest's write rate; 0 if not measured yet.</param>
/// <param name="Latency">The latency of the slowest recent extend; zero if there was none.</param>
/// <param name="Factor">The safety factor.</param>
/// <param name="AwaitedBytes">
/// The bytes that the guest writes while an extend is pending, times the factor, capped at the maximum chunk.
/// </param>
/// <param name="WatermarkBytes">Free space at which an extend is requested; headroom raises it after the chunk is calculated.</param>
/// <param name="Span">For how long a chunk should last.</param>
/// <param name="LastingBytes">The bytes that the guest writes during <paramref name="Span"/>, capped at the maximum chunk.</param>
/// <param name="ChunkBytes">What one extend adds.</param>
public readonly record struct GrowthArithmetic(
    double BytesPerSecond, TimeSpan Latency, int Factor, long AwaitedBytes, long MinimumWatermarkBytes, long WatermarkBytes,
    TimeSpan Span, long LastingBytes, long MinimumChunkBytes, long MaximumChunkBytes, long ChunkBytes)
{
    public bool IsMeasured => BytesPerSecond > 0;
}
