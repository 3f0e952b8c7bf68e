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
            return
            [
                .. await CheckPacemakerAsync(node, hasAgent: covered is not [] || agents.Has(FenceAgents.DefaultFile)),
                .. (await Task.WhenAll(covered.Select(host => CheckLevelsAsync(agents, host)))).SelectMany(findings => findings),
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

    /// <summary>Checks every agent of every level, because a further level is otherwise first used in a power failure.</summary>
    public static async Task<List<Finding>> CheckLevelsAsync(FenceAgents agents, string host)
    {
        List<Finding> findings = [];
        foreach (var level in agents.LevelsOf(host))
        {
            foreach (var agent in level.Agents)
            {
                try
                {
                    if (agent.IsUntrustedSbd())
                    {
                        findings.Add(Finding.Note("fencing", $"fence_sbd reports that '{host}' is off once a message is on its disk, even "
                            + "if the host keeps running. Use a power agent. If no host ever runs guests without SBD, add the line "
                            + $"'sbd=trusted' to {agent.FilePath}"));
                    }
                    await agent.RequirePowerAgentAsync();
                    var state = await agent.IsOnAsync() ? "on" : "off";
                    findings.Add(Finding.Fine("fencing", agent.IsFurther
                        ? $"the agent '{Path.GetFileName(agent.FilePath)}' of level {level.Number} reports that '{host}' is {state}"
                        : $"the agent reports that '{host}' is {state}"));
                }
                catch (Refusal failed)
                {
                    findings.Add(Finding.Wrong("fencing", failed.Message));
                }
            }
        }
        return findings;
    }

    static async Task<IEnumerable<string>> OtherHostsAsync(NodeClient node)
    {
        try
        {
            var own = (await node.StatusAsync()).HostId;
            return (await node.HostsAsync())
                .Where(host => host is { Kind: "node", State: not "free", Url.Length: > 0 } && host.HostId != own)
                .Select(host => host.Name);
        }
        catch (Refusal)
        {
            // PoolCheck reports an unreachable node.
            return [];
        }
    }
}
