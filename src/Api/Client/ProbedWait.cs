namespace OvirtSpm.Api.Client;

/// <summary>Waits for work that grows with a domain, for as long as a probe of constant cost shows that its node makes progress.</summary>
static class ProbedWait
{
    /// <summary>The probe of a shared domain: its node reads the leases, and tells whether it is reading the domain's files.</summary>
    public static async Task ProbeAsync(NodeClient node, CancellationToken stop) =>
        RequireProgress(await node.AskAsync(new ShowLeasesRequest(), stop: stop));

    /// <exception cref="Refusal">The work waits for something else, such as another host or a directory that hangs.</exception>
    public static void RequireProgress(HeldLeasesReply? reply)
    {
        if (reply?.IsReading != true)
        {
            throw Refusal.Unavailable("the node is not reading its storage.");
        }
    }

    /// <param name="probe">If it is always refused, as by local storage, the work has only <paramref name="limit"/>.</param>
    /// <param name="limit">The time in which a probe must pass. Work that takes less than a quarter of it needs no probe.</param>
    /// <exception cref="TimeoutException">The work has not completed, and no probe has passed in time.</exception>
    public static async Task<T> ForAsync<T>(Task<T> work, Func<CancellationToken, Task> probe, TimeSpan limit, TimeProvider clock)
    {
        using var ended = new CancellationTokenSource();
        try
        {
            // Each probe starts after a quarter of the limit.
            var expiry = Task.Delay(limit * 1.25, clock, ended.Token);
            while (await Task.WhenAny(work, Task.Delay(limit / 4, clock, ended.Token)) != work)
            {
                var probing = PassesAsync(probe, ended.Token);
                var first = await Task.WhenAny(work, probing, expiry);
                if (first == probing && await probing)
                {
                    expiry = Task.Delay(limit * 1.25, clock, ended.Token);
                }
                else if (expiry.IsCompleted && !work.IsCompleted)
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
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            return false;
        }
    }
}
