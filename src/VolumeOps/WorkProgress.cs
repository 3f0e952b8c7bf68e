namespace OvirtSpm.VolumeOps;

/// <summary>Reports the progress of long-running work at most every 2 s. Work that finishes sooner reports nothing.</summary>
sealed class WorkProgress(string what, long totalBytes, TimeProvider clock, Action<string> report)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    long done;
    long reportedAt = clock.GetTimestamp();

    public void Add(long bytes)
    {
        done += bytes;
        if (done < totalBytes && clock.GetElapsedTime(reportedAt) >= Interval)
        {
            reportedAt = clock.GetTimestamp();
            report($"{what}: {100 * done / totalBytes} % of {SizeText.Format(totalBytes)}");
        }
    }
}
