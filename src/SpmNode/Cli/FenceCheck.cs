using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Linux;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Whether this host, as SPM, could fence the others. Only the agents' <c>metadata</c> and <c>status</c> are run.</summary>
static class FenceCheck
{
    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeOptions options, NodeClient node)
    {
        var agents = ThisHost.FenceAgents(options.FenceDirectory);
        try
        {
            var others = (await OtherHostsAsync(node)).ToList();
            var covered = agents.Hosts.Union(others.Where(agents.Has)).ToList();
            var checks = covered.Select(host => new FenceLevelCheck(host, () => RunsAsync(node, host)).RunAsync(agents));
            return
            [
                .. await CheckPacemakerAsync(node, hasAgent: covered is not [] || agents.Has(FenceAgents.DefaultFile)),
                .. (await Task.WhenAll(checks)).SelectMany(findings => findings),
                .. agents.Leftovers.Where(leftover => !covered.Contains(Path.GetFileName(leftover.FilePath)))
                    .Select(leftover => Finding.Wrong("fencing", leftover.Advice)),
                .. agents.UnusedLevels.Select(path => Finding.Wrong("fencing", $"{path} is not used as a fence level. A further level is "
                    + "a directory, named HOST.level2 to HOST.level9, with one file for each of its agents")),
                .. (covered is [] ? [] : others).Except(covered).Select(host => Finding.Wrong(
                    "fencing", $"'{host}' has no fence agent on this host. Create {Path.Combine(options.FenceDirectory, host)}")),
            ];
        }
        catch (UnauthorizedAccessException)
        {
            return [Finding.Wrong("fencing", $"{options.FenceDirectory} cannot be read. Run this command as root")];
        }
    }

    static async Task<List<Finding>> CheckPacemakerAsync(NodeClient node, bool hasAgent)
    {
        try
        {
            if (await ClusterManager.ReadConfigurationAsync() is not { } cib)
            {
                return [];
            }
            var kind = (await node.AskAsync(new GetDomainRequest())).Kind;
            var hosts = (await node.HostsAsync()).Select(host => host.Name).ToList();
            return LocalDomain.Is(kind) ? [] : new PacemakerCheck(cib).Run(hosts, lacksAgent: !hasAgent && kind == "block");
        }
        catch (Refusal)
        {
            // PoolCheck reports an unreachable node.
            return [];
        }
    }

    /// <summary>A host that has just been switched off is still listed as live, so its machine must answer too.</summary>
    static async Task<bool> RunsAsync(NodeClient node, string name) =>
        (await Refusal.OrNullAsync(node.HostsAsync))?.FirstOrDefault(host => host.Name == name) is { State: "live", Url: [_, ..] url }
        && await MachineProbe.ProbeAsync(url) == HostSign.Answers;

    /// <summary><see cref="PoolCheck"/> reports an unreachable node.</summary>
    static async Task<IEnumerable<string>> OtherHostsAsync(NodeClient node) => await Refusal.OrNullAsync(async () =>
    {
        var own = (await node.StatusAsync()).HostId;
        return (await node.HostsAsync()).Where(host => host is { Kind: "node", State: not "free", Url.Length: > 0 } && host.HostId != own)
            .Select(host => host.Name);
    }) ?? [];
}
