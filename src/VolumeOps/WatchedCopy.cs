namespace OvirtSpm.VolumeOps;

/// <summary>Cancels a copy whose size is not known in advance when it has used up the space that it may take.</summary>
sealed class WatchedCopy(Func<Task<PoolSpace>> readSpace, TimeProvider clock)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Whether the margin has to stay free. The reserve always has to.</summary>
    public Func<Task<bool>> KeepsMargin { get; init; } = () => Task.FromResult(true);

    /// <summary>R46: fails the filling of a new volume that reaches the reserve or the margin, even between two polls.</summary>
    public async Task FillAboveReserveAsync(Func<CancellationToken, Task> fill, CancellationToken stop)
    {
        await RunAsync(fill, stop);
        await RequireRoomAsync();
    }

    public async Task RunAsync(Func<CancellationToken, Task> copy, CancellationToken stop)
    {
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var copying = copy(cancel.Token);
        try
        {
            while (await Task.WhenAny(copying, Task.Delay(PollInterval, clock, CancellationToken.None)) != copying)
            {
                await RequireRoomAsync();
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

    async Task RequireRoomAsync()
    {
        var now = await readSpace();
        if (now.MaintenanceBytes < 0 && (now.ReserveBytes > 0 || await KeepsMargin()))
        {
            throw Refusal.NoSpace($"the copy was stopped: {MaintenanceSpace.Describe(now)}");
        }
    }
}
