using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps;

/// <summary>Cancels a copy whose size is not known in advance when it has used up the space that it may take.</summary>
sealed class WatchedCopy(Func<Task<PoolSpace>> readSpace, TimeProvider clock)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Cancels the filling of a new volume when it reaches the reserve.</summary>
    public Task FillAboveReserveAsync(SpaceTags rules, Func<CancellationToken, Task> fill, CancellationToken stop) =>
        rules is { ReservePercent: 0, ReserveMib: 0 } ? fill(stop) : RunAsync(now => now.FreeBytes >= now.ReserveBytes, fill, stop);

    public async Task RunAsync(Func<PoolSpace, bool> hasRoom, Func<CancellationToken, Task> copy, CancellationToken stop)
    {
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var copying = copy(cancel.Token);
        try
        {
            while (await Task.WhenAny(copying, Task.Delay(PollInterval, clock, CancellationToken.None)) != copying)
            {
                if (await readSpace() is var now && !hasRoom(now))
                {
                    throw Refusal.NoSpace($"the copy was stopped: {MaintenanceSpace.Describe(now)}");
                }
            }
        }
        catch
        {
            cancel.Cancel();
            // R13: the copy's writes must complete before the volumes are released.
            await Task.WhenAny(copying);
            throw;
        }
        await copying;
    }
}
