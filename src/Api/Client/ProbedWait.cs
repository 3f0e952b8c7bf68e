namespace OvirtSpm.Api.Client;

/// <summary>Waits for work that grows with a domain, for as long as a probe of constant cost shows that its storage responds.</summary>
static class ProbedWait
{
    /// <summary>The probe of a shared domain: its node reads the leases.</summary>
    public static Task ProbeAsync(NodeClient node, CancellationToken stop) => node.AskAsync(new ShowLeasesRequest(), stop: stop);

    /// <param name="probe">If it is refused, as by local storage, the work has only <paramref name="limit"/>.</param>
    /// <param name="limit">The time that each probe has. Work that takes less than a quarter of it needs no probe.</param>
    /// <exception cref="TimeoutException">Neither the work nor a probe has completed in time.</exception>
    public static async Task<T> ForAsync<T>(Task<T> work, Func<CancellationToken, Task> probe, TimeSpan limit, TimeProvider clock)
    {
        using var ended = new CancellationTokenSource();
        try
        {
            while (await Task.WhenAny(work, Task.Delay(limit / 4, clock, ended.Token)) != work)
            {
                var (expiry, probing) = (Task.Delay(limit, clock, ended.Token), PassesAsync(probe, ended.Token));
                var hasPassed = await Task.WhenAny(work, probing, expiry) == probing && await probing;
                if (!hasPassed && await Task.WhenAny(work, expiry) != work)
                {
                    throw new TimeoutException();
                }
            }
            return await work;
        }
        finally
        {
            ended.Cancel();
        }
    }

    static async Task<bool> PassesAsync(Func<CancellationToken, Task> probe, CancellationToken stop)
    {
        try
        {
            await probe(stop);
            return true;
        }
        catch (Exception failed) when (failed is Refusal or IOException or HttpRequestException or OperationCanceledException)
        {
            return false;
        }
    }
}
