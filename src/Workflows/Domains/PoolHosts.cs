namespace OvirtSpm.Workflows.Domains;

/// <summary>Queries several hosts of a domain at once, through one node.</summary>
static class PoolHosts
{
    static readonly TimeSpan HostTimeout = TimeSpan.FromSeconds(5);

    public static bool MayAnswer(HostReply host) => host.MayAnswer();

    /// <param name="hosts">Names or host ids.</param>
    public static async Task<List<T>> CollectAsync<T>(
        ConnectNode connect, string url, IEnumerable<string> hosts, Func<NodeClient, Task<IReadOnlyList<T>>> ask,
        Action<string, Refusal>? onFailure = null)
    {
        List<T> items = [];
        foreach (var (host, answer) in hosts.Distinct().Select(host => (host, AskAsync(host))).ToList())
        {
            try
            {
                items.AddRange(await answer);
            }
            catch (Refusal failed)
            {
                onFailure?.Invoke(host, failed);
            }
        }
        return items;

        async Task<IReadOnlyList<T>> AskAsync(string host)
        {
            await using var there = connect(url, HostTimeout);
            return await ask(await there.OnAsync(host is "0" ? null : host));
        }
    }

    /// <summary>The tasks of every host, with a warning for each host that does not answer.</summary>
    public static async Task<List<TaskReply>> TasksAsync(
        WorkflowContext context, NodeClient node, Func<NodeClient, Task<IReadOnlyList<TaskReply>>> ask)
    {
        var names = (await node.HostsAsync()).Where(MayAnswer).ToDictionary(host => $"{host.HostId}", host => host.Name);
        return await CollectAsync(context.Connect, node.Address, names.Keys, ask, (host, failed) =>
        {
            if (failed.Code == RefusalCode.Unavailable)
            {
                context.WarnOnce($"the tasks of '{names[host]}' are unknown, because no answer came from there");
            }
        });
    }
}
