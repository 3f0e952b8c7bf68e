using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>Shares one <see cref="LiveReadings"/> among the viewers. It ends with the last one, so no later viewer gets its rows.</summary>
sealed class LiveViewers(IPoolSource pool, TimeProvider clock)
{
    /// <summary>A viewer counts for this much longer, so that reloading the page causes no extra listing of the volumes.</summary>
    static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    readonly Lock gate = new();
    int viewers;

    public SpaceHistory Space { get; } = new(pool, clock);

    /// <summary>Null while there is no viewer.</summary>
    public LiveReadings? Readings { get; private set; }

    public LiveReadings Enter()
    {
        lock (gate)
        {
            viewers++;
            return Readings ??= LiveReadings.Start(pool, Space, clock);
        }
    }

    public async Task LeaveAsync()
    {
        await Task.Delay(Linger, clock);
        lock (gate)
        {
            if (--viewers == 0)
            {
                Readings!.Dispose();
                Readings = null;
            }
        }
    }
}
