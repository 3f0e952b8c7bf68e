namespace OvirtSpm.Node.Offline;

/// <summary>
/// Makes an offline command wait a limited time for others instead of failing, since each usually holds the pool for seconds.
/// </summary>
sealed class OfflineRetry(OfflinePorts ports, CancellationToken stop)
{
    static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(5);
    readonly long began = ports.BootClock.GetTimestamp();
    bool reported;

    public static TimeSpan Limit { get; } = TimeSpan.FromSeconds(60);

    /// <returns>False when it is time to give up.</returns>
    public async Task<bool> WaitAsync(string forWhom)
    {
        var waited = ports.BootClock.GetElapsedTime(began);
        if (waited > Limit)
        {
            return false;
        }
        if (waited > ReportAfter && !reported)
        {
            reported = true;
            ports.Report($"waiting for {forWhom}, {Limit.TotalSeconds:0} s at most …");
        }
        // Add jitter, so that concurrent commands do not keep colliding.
        await Task.Delay(TimeSpan.FromMilliseconds(200 + ports.Choice.Pick(300, "pause before asking again, ms")), ports.BootClock, stop);
        return true;
    }
}
