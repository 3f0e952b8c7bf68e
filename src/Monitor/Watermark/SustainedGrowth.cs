namespace OvirtSpm.Monitor.Watermark;

/// <summary>How fast a guest has consumed new space, averaged over at least 5 s: a burst is no reason to allocate far ahead.</summary>
/// <param name="floorBytes">
/// The allocation when the watch began. QEMU counts its highest write from 0, so below this a jump may be a write to old clusters.
/// </param>
public sealed class SustainedGrowth(long floorBytes, TimeProvider clock)
{
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    /// <summary>The samples within the window and the last one before it, oldest first.</summary>
    private readonly List<(long Bytes, long Timestamp)> samples = [];

    public double BytesPerSecond { get; private set; }

    public void Observe(long highestBytes, long timestamp)
    {
        var bytes = Math.Max(floorBytes, highestBytes);
        samples.Add((bytes, timestamp));
        samples.RemoveRange(0, Math.Max(0, samples.FindLastIndex(sample => clock.GetElapsedTime(sample.Timestamp, timestamp) >= Window)));
        BytesPerSecond = samples.Max(sample =>
            (bytes - sample.Bytes) / Math.Max(Window.TotalSeconds, clock.GetElapsedTime(sample.Timestamp, timestamp).TotalSeconds));
    }
}
