namespace OvirtSpm.Monitor.Watermark;

/// <summary>
/// Estimates how fast the highest written offset advances. The estimate rises at once and decays slowly, because an early extend costs
/// little and a late one pauses the guest.
/// </summary>
public sealed class WriteRate(TimeProvider clock)
{
    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(5);

    private long lastBytes = -1, lastTimestamp;

    /// <summary>The estimated rate; 0 until two offsets have been observed.</summary>
    public double BytesPerSecond { get; private set; }

    /// <param name="timestamp">When the offset was observed, on this instance's clock.</param>
    public void Observe(long highestBytes, long timestamp)
    {
        if (lastBytes < 0)
        {
            (lastBytes, lastTimestamp) = (highestBytes, timestamp);
            return;
        }
        var elapsed = clock.GetElapsedTime(lastTimestamp, timestamp);
        if (elapsed < Shortest || highestBytes < lastBytes)
            return;
        var rate = (highestBytes - lastBytes) / elapsed.TotalSeconds;
        BytesPerSecond = rate > BytesPerSecond ? rate : BytesPerSecond + (rate - BytesPerSecond) / 4;
        (lastBytes, lastTimestamp) = (highestBytes, timestamp);
    }
}
