using System.Globalization;

namespace OvirtSpm.Workflows.Domains;

/// <summary>One domain's reply, or why there is none.</summary>
sealed record Answer<TDomain, T>(TDomain Domain, T? Value, Refusal? Failure);

/// <summary>Sends a request to several domains at once. By default, each has <see cref="Timeout"/> to reply.</summary>
static class DomainQuery
{
    /// <summary>A node opens its socket only after its storage.</summary>
    const string Down = "its node is stopped, or waits for its storage.";

    public static TimeSpan Timeout => TimeSpan.FromSeconds(
        Environment.GetEnvironmentVariable("SPM_DOMAIN_TIMEOUT") is not { Length: > 0 } given ? 2
        : double.TryParse(given.Trim().TrimEnd('s'), NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds)
            && seconds is > 0 and <= 3600 ? seconds
        : throw Refusal.Invalid($"SPM_DOMAIN_TIMEOUT is '{given}', but must be a number of seconds, at most 3600."));

    /// <summary>For a request that may have to read the record of every guest.</summary>
    public static TimeSpan ScanTimeout => TimeSpan.FromSeconds(Math.Max(10, Timeout.TotalSeconds));

    /// <summary>A node waits in turn for its storage, the other hosts and the volumes before it judges the pool's health.</summary>
    public static TimeSpan HealthTimeout => TimeSpan.FromSeconds(Math.Max(25, Timeout.TotalSeconds));

    /// <summary>How long <c>spm status</c> waits for the verdict, which another host's hang delays. Monitors allow it 3 s.</summary>
    public static TimeSpan StatusHealthTimeout => Timeout / 2;

    public static Task<Answer<DomainNode, T>[]> AskAsync<T>(
        ConnectNode connect, IEnumerable<DomainNode> domains, Func<NodeClient, Task<T>> ask, TimeSpan? timeout = null) =>
        AskAsync(domains, async (domain, _) =>
        {
            await using var node = connect(domain.Url);
            return await ask(node);
        }, timeout);

    public static async Task<Answer<DomainNode, T>> AskOneAsync<T>(
        ConnectNode connect, string url, Func<NodeClient, Task<T>> ask, TimeSpan? timeout = null) =>
        (await AskAsync(connect, [new DomainNode("", url)], ask, timeout))[0];

    public static async Task<Answer<TDomain, T>[]> AskAsync<TDomain, T>(
        IEnumerable<TDomain> domains, Func<TDomain, CancellationToken, Task<T>> ask, TimeSpan? timeout = null)
    {
        using var limit = new CancellationTokenSource();
        var (time, stop) = (timeout ?? Timeout, limit.Token);
        var answers = Task.WhenAll([.. domains.Select(AnswerAsync)]);
        // Start the timeout only now, so that this process's startup time does not count against the nodes.
        limit.CancelAfter(time);
        return await answers;

        async Task<Answer<TDomain, T>> AnswerAsync(TDomain domain)
        {
            try
            {
                return new(domain, await ask(domain, stop).WaitAsync(stop), null);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return new(domain, default, Refusal.Unavailable($"no response within {time.TotalSeconds:0.#} s. Check its storage."));
            }
            catch (Refusal refused)
            {
                var isDown = refused is { NeverSent: true, SilentNode.Scheme: LocalSocket.Scheme } && Environment.IsPrivilegedProcess;
                return new(domain, default, isDown ? Refusal.Unavailable(Down) : refused);
            }
            catch (Exception cut) when (cut is IOException or HttpRequestException)
            {
                return new(domain, default, Refusal.Unavailable(cut.Message));
            }
        }
    }
}
