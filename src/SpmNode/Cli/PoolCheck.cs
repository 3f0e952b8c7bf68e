using OvirtSpm.Health;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The findings of <c>spm doctor</c> about the pool: its problems, and what is in order.</summary>
static class PoolCheck
{
    public static async Task<IReadOnlyList<Finding>> RunAsync(NodeClient node)
    {
        StatusReply status;
        try
        {
            status = await node.StatusAsync();
        }
        catch (Refusal silent)
        {
            return [Finding.Wrong("node", silent.Message)];
        }
        var problems = (await PoolHealth.ReadAsync(node, status)).Problems;
        var findings = problems.Select(problem => FindingOf(problem, status)).ToList();
        if (problems.Any(problem => problem.Code == ProblemCode.Unchecked && problem.Hosts.Contains(status.Name)))
        {
            // Further requests would wait for the storage again.
            return findings;
        }
        if (LocalDomain.Is(status.Kind))
        {
            return [Finding.Fine("node", $"'{status.Name}' owns the domain"), .. findings];
        }
        List<Finding> basics = [];
        if (status.LeaseMarginSeconds > 0)
        {
            basics.Add(Finding.Fine("node", $"'{status.Name}' holds host id {status.HostId}"));
        }
        else if (!problems.Any(problem => problem.Code == ProblemCode.NoHostId && problem.Hosts.Contains(status.Name)))
        {
            basics.Add(Finding.Wrong("node", "does not hold its host id. See its log for the cause (journalctl -u spm-node)"));
        }
        if (problems.All(problem => problem.Code != ProblemCode.NoSpm))
        {
            basics.Add(status.LeaderName is { } spm ? Finding.Fine("SPM", spm) : Finding.Wrong("SPM", "none at the moment"));
        }
        var upgrades = (status.PendingUpgrades ?? []).Select(pending => Finding.Fine("upgrade", pending));
        return [.. basics, .. findings, .. upgrades, await CountHostsAsync(node, status)];
    }

    /// <summary>Scripts run the doctor to check one host, so the problems of the others and of backups are only notes.</summary>
    internal static Finding FindingOf(ProblemReply problem, StatusReply node)
    {
        var (place, text) = (PlaceOf(problem), PoolHealth.TextOf(problem, node));
        return Fails(problem, node) ? Finding.Wrong(place, text) : Finding.Note(place, text);
    }

    static bool Fails(ProblemReply problem, StatusReply node)
    {
        if (problem.Code is ProblemCode.NoSpm or ProblemCode.Versions or ProblemCode.Clock)
        {
            return true;
        }
        var namesNode = problem.Hosts.Contains(node.Name);
        if (problem.Code is ProblemCode.NoHostId or ProblemCode.Unchecked)
        {
            return namesNode;
        }
        // The SPM's warnings about the whole pool name no host.
        var isOwnWarning = (node.Ranked ?? []).Any(warning => warning.Code == problem.Code);
        return isOwnWarning && (namesNode || problem.Hosts is []);
    }

    /// <summary>Scripts read these places in the output of <c>--json</c>.</summary>
    static string PlaceOf(ProblemReply problem) => problem.Code switch
    {
        ProblemCode.NoSpm or ProblemCode.NoSuccessor => "SPM",
        ProblemCode.HostLost or ProblemCode.HostLostWithDisks or ProblemCode.NodeStopped or ProblemCode.Maintenance => "hosts",
        ProblemCode.BackupFailed or ProblemCode.BackupOverdue or ProblemCode.BackupMissing => "backups",
        ProblemCode.Versions => "version",
        ProblemCode.Clock => "clock",
        _ => "node",
    };

    static async Task<Finding> CountHostsAsync(NodeClient node, StatusReply status)
    {
        try
        {
            var others = (await node.HostsAsync()).Count(host => host.HostId != status.HostId && host.State is "live" or "unknown");
            return Finding.Fine("hosts", others switch
            {
                0 => "no other host is running",
                1 => "one other host is running",
                _ => $"{others} other hosts are running",
            });
        }
        catch (Refusal silent)
        {
            return Finding.Wrong("node", silent.Message);
        }
    }
}
