namespace OvirtSpm.Workflows.Domains;

/// <summary>Queries several hosts of a domain at once, through one node.</summary>
static class PoolHosts
{
    static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(5);

    /// <param name="hosts">Names or host ids.</param>
    public static Task<Answer<string, T>[]> AskAsync<T>(
        ConnectNode connect, string url, IEnumerable<string> hosts, Func<NodeClient, Task<T>> ask, TimeSpan? timeout = null) =>
        Health.ManyHosts.AskAsync<string, Answer<string, T>>(hosts.Distinct(), async host =>
        {
            try
            {
                await using var there = connect(url, timeout ?? HostTimeout);
                return new(host, await ask(there.Toward(host is "0" ? null : host)), null);
            }
            catch (Refusal failed)
            {
                return new(host, default, failed);
            }
        }, TimeProvider.System);

    /// <inheritdoc cref="AskAsync"/>
    public static async Task<List<T>> CollectAsync<T>(
        ConnectNode connect, string url, IEnumerable<string> hosts, Func<NodeClient, Task<IReadOnlyList<T>>> ask,
        Action<string, Refusal>? onFailure = null)
    {
        var answers = await AskAsync(connect, url, hosts, ask);
        foreach (var (host, _, failure) in answers.Where(answer => answer.Failure is not null))
        {
            onFailure?.Invoke(host, failure!);
        }
        return [.. answers.SelectMany(answer => answer.Value ?? [])];
    }

    /// <summary>The tasks of every host, with a warning for each host that does not answer.</summary>
    public static async Task<List<TaskReply>> TasksAsync(
        WorkflowContext context, NodeClient node, Func<NodeClient, Task<IReadOnlyList<TaskReply>>> ask)
    {
        var names = (await node.HostsAsync()).Where(host => host.MayAnswer()).ToDictionary(host => $"{host.HostId}", host => host.Name);
        return await CollectAsync(context.Connect, node.Address, names.Keys, ask, (host, failed) =>
        {
            if (failed.Code == RefusalCode.Unavailable)
            {
                context.WarnOnce($"the tasks of '{names[host]}' are unknown, because no answer came from there");
            }
        });
    }
}
