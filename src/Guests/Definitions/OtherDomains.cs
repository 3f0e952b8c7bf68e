namespace OvirtSpm.Guests.Definitions;

/// <summary>The nodes of this host's other shared domains, which may have a guest's disks or its definition.</summary>
/// <param name="urls">Reads their addresses from the host's settings.</param>
sealed class OtherDomains(Func<IEnumerable<string>> urls)
{
    static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Sends one query to the node at an address.</summary>
    public Func<string, DefinitionStep, TimeSpan?, Task<DefinitionStepReply>> Query { get; init; } = AskAsync;

    public static async Task<DefinitionStepReply> AskAsync(string url, DefinitionStep step, TimeSpan? timeout = null)
    {
        await using var node = new NodeClient(url, timeout);
        return await node.StepAsync(step with { Direct = true });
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
            if (reply is not null && take(url, reply))
            {
                return;
            }
            failure ??= refused;
        }
        if (failure is not null)
        {
            throw Refusal.Unavailable($"another domain of this host may have a part of the guest, and has failed: {failure.Message}");
        }
    }

    /// <returns>Each node's reply, or null if it has failed.</returns>
    public async Task<List<DefinitionStepReply?>> AskAllAsync(DefinitionStep step, TimeSpan timeout) =>
        [.. (await Task.WhenAll(urls().Select(url => TryAsync(url, step, timeout)))).Select(answer => answer.Reply)];

    async Task<(string Url, DefinitionStepReply? Reply, Refusal? Failure)> TryAsync(string url, DefinitionStep step, TimeSpan timeout)
    {
        try
        {
            return (url, await Query(url, step, timeout), null);
        }
        catch (Refusal failed)
        {
            return (url, null, failed is { IsUnknownRoute: true } or { Code: RefusalCode.Unsupported } ? null : failed);
        }
    }
}
