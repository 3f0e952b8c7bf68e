namespace OvirtSpm.Guests.Live;

/// <summary>R46: polls the free space for a block job whose writes the SPM cannot refuse.</summary>
/// <param name="mayNeedNothing">The job may only overwrite, so it runs even within the reserve until the free space drops.</param>
sealed class ReserveWatch(Func<Task<PoolSpace>> read, TimeProvider clock, bool mayNeedNothing = false)
{
    /// <summary>A job is stopped this far above the reserve, because it writes until the next poll.</summary>
    public const long LeadBytes = 32 << 20;

    /// <summary>With more room than this, the space is polled only once per <see cref="Interval"/>.</summary>
    const long AmpleBytes = 2L << 30;

    static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    Task reading = Task.CompletedTask;
    long readAt, roomBytes;
    long? leastBytes;
    volatile string? shortage;

    /// <returns>Why the job must stop, with advice; null if it may run.</returns>
    public async Task<string?> ShortageAsync()
    {
        if (reading.IsCompleted && (roomBytes < AmpleBytes || clock.GetElapsedTime(readAt) >= Interval))
        {
            // Storage that hangs must not keep the task from being cancelled.
            await Task.WhenAny(reading = ReadAsync(), Task.Delay(Interval, clock));
        }
        return shortage;
    }

    async Task ReadAsync()
    {
        try
        {
            var space = await read();
            roomBytes = space.MaintenanceBytes;
            leastBytes ??= mayNeedNothing ? Math.Min(LeadBytes, roomBytes - LeadBytes) : LeadBytes;
            shortage = roomBytes < leastBytes ? MaintenanceSpace.Describe(space) : null;
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // The last result stays in effect. The job reports storage errors itself.
        }
        readAt = clock.GetTimestamp();
    }
}
