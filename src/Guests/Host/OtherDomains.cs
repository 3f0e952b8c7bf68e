using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Host;

/// <summary>The nodes of this host's other shared domains, which may have a guest's disks or its definition.</summary>
/// <param name="urls">Reads their addresses from the host's settings.</param>
sealed class OtherDomains(Func<IEnumerable<string>> urls, TimeProvider clock)
{
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Sends one query to the node at an address.</summary>
    public Func<string, DefinitionStep, TimeSpan, Task<DefinitionStepReply>> Query { get; init; } =
        (url, step, timeout) => AskWhileProbedAsync(url, step, timeout, clock);

    public static async Task<DefinitionStepReply> PassOnAsync(string url, DefinitionStep step)
    {
        await using var node = new NodeClient(url);
        return await node.StepAsync(step with { Direct = true });
    }

    /// <summary>The same domains. The first query for the disks of one of these definitions asks for those of all.</summary>
    public OtherDomains SharingSourcesOf(IReadOnlyList<string> definitions)
    {
        var indexOf = definitions.Index().ToDictionary(one => one.Item, one => one.Index);
        ConcurrentDictionary<string, Lazy<Task<Dictionary<int, GuestSourcesReply>>>> replies = [];
        return new OtherDomains(urls, clock) { Query = AnswerAsync };

        async Task<DefinitionStepReply> AnswerAsync(string url, DefinitionStep step, TimeSpan timeout)
        {
            if (step is DefinitionStep.Sources { Guest: "", Xml: { } xml } && indexOf.TryGetValue(xml, out var index)
                && (await replies.GetOrAdd(url, _ => new(() => AskForAllAsync(url, definitions))).Value).TryGetValue(index, out var known))
            {
                return new DefinitionStepReply(Disks: known.Disks);
            }
            return await Query(url, step, timeout);
        }
    }

    /// <summary>Queries all nodes at once. A domain that hangs causes no delay if the others have the answer.</summary>
    /// <param name="take">Receives each node's address and reply, and returns whether the answer is complete.</param>
    /// <exception cref="Refusal">The answer is incomplete, and a node has failed.</exception>
    public async Task QueryAsync(DefinitionStep step, Func<string, DefinitionStepReply, bool> take)
    {
        Refusal? failure = null;
        for (var open = urls().Select(url => TryAsync(url, step, QueryTimeout)).ToList(); open is not [];)
        {
            var first = await Task.WhenAny(open);
            open.Remove(first);
            var (url, reply, refused) = await first;
            if (refused is null && take(url, reply))
            {
                return;
            }
            failure ??= refused is { Code: RefusalCode.Unsupported } ? null : refused;
        }
        if (failure is not null)
        {
            var message = $"another domain of this host may have a part of the guest, and has failed: {failure.Message}";
            throw new Refusal(RefusalCode.Unavailable, message) { SilentNode = failure.SilentNode, IsHostJoining = failure.IsHostJoining };
        }
    }

    /// <returns>The replies, and whether a node has failed to give one.</returns>
    public async Task<(List<DefinitionStepReply> Replies, bool HasSilence)> AskAllAsync(DefinitionStep step, TimeSpan timeout)
    {
        var answers = await Task.WhenAll(urls().Select(url => TryAsync(url, step, timeout)));
        var replies = answers.Where(answer => answer.Failure is null).Select(answer => answer.Reply).ToList();
        return (replies, replies.Count < answers.Length);
    }

    /// <summary>The timeout applies to a probe, because the node may first have to read all volumes.</summary>
    static async Task<DefinitionStepReply> AskWhileProbedAsync(string url, DefinitionStep step, TimeSpan timeout, TimeProvider clock)
    {
        await using var node = new NodeClient(url);
        try
        {
            return await ProbedWait.ForAsync(
                node.StepAsync(step with { Direct = true }), stop => ProbedWait.ProbeAsync(node, stop), timeout, clock);
        }
        catch (TimeoutException)
        {
            throw Refusal.Unavailable($"{url} has not responded for {timeout.TotalSeconds:0} s. Check its storage.");
        }
    }

    async Task<Dictionary<int, GuestSourcesReply>> AskForAllAsync(string url, IReadOnlyList<string> definitions)
    {
        var reply = await Query(url, new DefinitionStep.Sources("", Definitions: definitions), QueryTimeout);
        return (reply.Sources ?? []).ToDictionary(guest => guest.Index);
    }

    async Task<(string Url, DefinitionStepReply Reply, Refusal? Failure)> TryAsync(string url, DefinitionStep step, TimeSpan timeout)
    {
        try
        {
            return (url, await Query(url, step, timeout), null);
        }
        catch (Refusal failed)
        {
            return (url, new(), failed);
        }
    }
}
