using System.Globalization;

namespace OvirtSpm.Workflows.Domains;

/// <summary>One domain's reply, or why there is none.</summary>
sealed record Answer<TDomain, T>(TDomain Domain, T? Value, Refusal? Failure);

/// <summary>Sends a request to several domains at once. By default, each has <see cref="Timeout"/> to reply.</summary>
/// <remarks>A directory that its node is reading is waited for, because most requests take longer in a large one.</remarks>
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

    /// <summary>For a node's own domain, which has just answered the same operation, and so is more likely busy than hung.</summary>
    public static TimeSpan OwnTimeout => TimeSpan.FromSeconds(Math.Max(60, Timeout.TotalSeconds));

    /// <summary>A node waits in turn for its storage, the other hosts and the volumes before it judges the pool's health.</summary>
    public static TimeSpan HealthTimeout => TimeSpan.FromSeconds(Math.Max(25, Timeout.TotalSeconds));

    /// <summary>How long <c>spm status</c> waits for the verdict, which another host's hang delays. Monitors allow it 3 s.</summary>
    public static TimeSpan StatusHealthTimeout => TimeSpan.FromSeconds(Math.Min(2.5, Timeout.TotalSeconds / 2));

    public static Task<Answer<DomainNode, T>[]> AskAsync<T>(
        ConnectNode connect, IEnumerable<DomainNode> domains, Func<NodeClient, Task<T>> ask, TimeSpan? timeout = null) =>
        AskAsync(domains, async (domain, stop) =>
        {
            await using var node = connect(domain.Url);
            // Closing the connection tells the node that its work has been abandoned.
            return await ask(node).WaitAsync(stop);
        }, timeout, ProbeOf(connect));

    public static bool IsSilent(Refusal? failure) => failure is { Code: not (RefusalCode.NotFound or RefusalCode.Unsupported) };

    /// <summary>Fails if a domain did not respond, because the name might also exist there.</summary>
    public static void RefuseSilent<T>(IEnumerable<Answer<DomainNode, T>> answers, string what)
    {
        if (answers.FirstOrDefault(answer => IsSilent(answer.Failure)) is { Failure: { } why } silent)
        {
            throw new Refusal(why.Code, $"{what} cannot be looked up in domain '{silent.Domain.Name}': {why.Message} "
                + "Nothing was changed. Specify the domain with --domain.");
        }
    }

    public static Func<DomainNode, CancellationToken, Task> ProbeOf(ConnectNode connect) => async (domain, stop) =>
    {
        await using var node = connect(domain.Url);
        await ProbedWait.ProbeAsync(node, stop);
    };

    public static async Task<Answer<DomainNode, T>> AskOneAsync<T>(
        ConnectNode connect, string url, Func<NodeClient, Task<T>> ask, TimeSpan? timeout = null) =>
        (await AskAsync(connect, [new DomainNode("", url)], ask, timeout))[0];

    /// <param name="probe">Null if the timeout covers the whole request.</param>
    public static async Task<Answer<TDomain, T>[]> AskAsync<TDomain, T>(
        IEnumerable<TDomain> domains, Func<TDomain, CancellationToken, Task<T>> ask, TimeSpan? timeout = null,
        Func<TDomain, CancellationToken, Task>? probe = null)
    {
        var (time, allSent) = (timeout ?? Timeout, new TaskCompletionSource());
        var answers = Task.WhenAll([.. domains.Select(AnswerAsync)]);
        // Start the timeout only now, so that this process's startup time does not count against the nodes.
        allSent.SetResult();
        return await answers;

        async Task<Answer<TDomain, T>> AnswerAsync(TDomain domain)
        {
            using var abandoned = new CancellationTokenSource();
            try
            {
                var work = ask(domain, abandoned.Token);
                await allSent.Task;
                var value = probe is null || time == System.Threading.Timeout.InfiniteTimeSpan
                    ? await work.WaitAsync(time) : await ProbedWait.ForAsync(work, stop => probe(domain, stop), time, TimeProvider.System);
                return new(domain, value, null);
            }
            catch (TimeoutException)
            {
                abandoned.Cancel();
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
