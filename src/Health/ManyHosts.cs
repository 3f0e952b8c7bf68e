namespace OvirtSpm.Health;

/// <summary>Asks a few hosts at a time. One that is slow to answer gives up its place, so silent ones delay the others little.</summary>
static class ManyHosts
{
    public const int AtOnce = 16;

    static readonly TimeSpan PlaceLimit = TimeSpan.FromMilliseconds(500);

    /// <returns>The answers, in the order of the hosts.</returns>
    public static async Task<T[]> AskAsync<THost, T>(IEnumerable<THost> hosts, Func<THost, Task<T>> ask, TimeProvider clock)
    {
        List<Task<T>> asked = [];
        await ForEachAsync(hosts, host =>
        {
            asked.Add(ask(host));
            return asked[^1];
        }, clock);
        return await Task.WhenAll(asked);
    }

    public static async Task ForEachAsync<THost>(IEnumerable<THost> hosts, Func<THost, Task> ask, TimeProvider clock, int atOnce = AtOnce)
    {
        List<Task> asked = [], places = [];
        foreach (var host in hosts)
        {
            if (places.Count == atOnce)
            {
                places.Remove(await Task.WhenAny(places));
            }
            asked.Add(ask(host));
            places.Add(HoldPlaceAsync(asked[^1]));
        }
        await Task.WhenAll(asked);

        async Task HoldPlaceAsync(Task asking) => await asking.WaitAsync(PlaceLimit, clock)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }
}
