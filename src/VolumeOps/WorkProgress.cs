namespace OvirtSpm.VolumeOps;

/// <summary>Reports the progress of long-running work at most every 2 s. Work that finishes sooner reports nothing.</summary>
sealed class WorkProgress(string what, long totalBytes, TimeProvider clock, Action<string> say)
{
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    long done;
    long said = clock.GetTimestamp();

    public void Add(long bytes)
    {
        done += bytes;
        if (done < totalBytes && clock.GetElapsedTime(said) >= Interval)
        {
            said = clock.GetTimestamp();
            say($"{what}: {100 * done / totalBytes} % of {SizeText.Format(totalBytes)}");
        }
    }
}
