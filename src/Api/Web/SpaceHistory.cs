using OvirtSpm.Coordination;
using OvirtSpm.Health;

namespace OvirtSpm.Api.Web;

/// <summary>The pool's free space over the last day, in memory, for the graph in the web UI.</summary>
sealed class SpaceHistory(IPoolSource pool, TimeProvider clock)
{
    const int MaxSamples = 288;

    static readonly TimeSpan Interval = TimeSpan.FromMinutes(5);

    /// <summary>The samples, oldest first. The list is replaced as a whole, so readers need no lock.</summary>
    public IReadOnlyList<SpaceSample> Samples { get; private set; } = [];

    public Task RecordAsync(BackgroundLoops loops, CancellationToken stop) => loops.EveryAsync("space history", TimeSpan.Zero, async () =>
    {
        await Task.Delay(Interval, clock, stop);
        if (await ReadAsync() is { } space)
        {
            Samples = [.. Samples.TakeLast(MaxSamples - 1), new(clock.GetUtcNow().ToUnixTimeMilliseconds(), space.FreeBytes)];
        }
    }, stop);

    async Task<SpaceReply?> ReadAsync()
    {
        try
        {
            return pool.Own().Status.Space ?? ((await pool.HostsAsync()).FirstOrDefault(host => host.Role == "spm") is { } spm
                ? (await pool.AskAsync(spm))?.Status.Space : null);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // Health reports failed storage and a silent SPM.
            return null;
        }
    }
}

/// <param name="Time">Milliseconds since 1970.</param>
sealed record SpaceSample(long Time, long Free);
