using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Live;

static class TaskLimits
{
    /// <summary>Waits for a call that cannot be cancelled. It continues after the limit, and its failure is left to the caller.</summary>
    public static async Task<bool> EndsWithinAsync(this Task call, TimeSpan limit, TimeProvider clock)
    {
        using var ended = new CancellationTokenSource();
        await Task.WhenAny(call, Pause.ForAsync(limit, clock, ended.Token));
        ended.Cancel();
        return call.IsCompleted;
    }
}
