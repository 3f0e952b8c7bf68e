using System.CommandLine;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm host list</c>. In a large pool, the hosts that are alike share one line.</summary>
static class HostListVerb
{
    /// <summary>A table with more rows no longer fits on a screen.</summary>
    const int LargePool = 40;

    const int FewestFolded = 10;

    /// <summary>A host that has just died must not delay the list.</summary>
    static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(1.5);

    public static Command Create()
    {
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var all = new Option<bool>("--all") { Description = $"show a row for each host, also in a pool of more than {LargePool}" };
        var list = new Command("list", "List the hosts of the pool as a node sees them.") { all, url, json };
        list.SetAction(async parsed =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(20));
            var hosts = (await node.HostsAsync()).ToList();
            var groups = parsed.GetValue(json) || parsed.GetValue(all) ? [] : GroupsOf(hosts);
            var shown = hosts.Except(groups.SelectMany(group => group));
            var loaded = await new HostLoads(CommandContext.Create(), node.Address) { Timeout = LoadTimeout }.AddToAsync([.. shown]);
            hosts = [.. loaded.Select(h => h.Load is { HasLibvirt: true } ? h : h with { Load = null })];
            if (parsed.GetValue(json))
            {
                Output.WriteJson(hosts);
                return;
            }
            WriteTable(hosts);
            foreach (var line in LinesOf(groups))
            {
                Console.WriteLine(line);
            }
        });
        return list.In(DomainScope.All);
    }

    /// <summary>The hosts that get no row. The SPM always gets one.</summary>
    internal static List<IGrouping<string, HostReply>> GroupsOf(List<HostReply> hosts)
    {
        var listed = hosts.FindAll(OfflineHostIds.IsListed);
        if (listed.Count <= LargePool)
        {
            return [];
        }
        return [.. listed.Where(host => host.Role != "spm").GroupBy(Common).Where(group => group.Count() >= FewestFolded)];
    }

    internal static IEnumerable<string> LinesOf(List<IGrouping<string, HostReply>> groups)
    {
        foreach (var group in groups)
        {
            var names = group.ToDictionary(host => host.HostId, host => $"'{host.Name}'");
            yield return $"{names.Count} further hosts ({group.Key}): {KnownHost.Some([.. names.Keys], host => names[host])}";
        }
        if (groups is not [])
        {
            yield return "'spm host list --all' shows each of them.";
        }
    }

    static string Common(HostReply host)
    {
        List<string> parts = [State(host)];
        if (host.Maintenance || host.Preference > 0)
        {
            parts.Add(HostCommands.PreferenceText(host.Preference, host.Maintenance));
        }
        if (host is { Kind: "node", Tls: not null })
        {
            parts.Add($"TLS {Tls(host.Tls)}");
        }
        return string.Join(", ", parts);
    }

    static void WriteTable(List<HostReply> hosts)
    {
        string[] loadColumns = hosts.Exists(h => h.Load is not null) ? ["GUESTS", "USED MEMORY", "FREE MEMORY"] : [];
        Output.WriteTable(
            ["ID", "NAME", "ROLE", "STATE", "GENERATION", "LAST RENEWAL", "SPM PREFERENCE", "TLS", "URL", .. loadColumns],
            hosts.Where(OfflineHostIds.IsListed).Select(h => (string[])
            [
                $"{h.HostId}", h.Name, h.Kind == "node" ? h.Role : "–", State(h),
                $"{h.Generation}", $"{h.SinceSeconds:0.0} s", HostCommands.PreferenceText(h.Preference, h.Maintenance),
                h.Kind == "node" ? Tls(h.Tls) : "", h.Url ?? "", .. LoadCells(h.Load).Take(loadColumns.Length),
            ]));
    }

    static string[] LoadCells(HostLoadReply? load) =>
        load is null ? ["–", "–", "–"] : [$"{load.Guests}", SizeText.Format(load.UsedBytes), SizeText.Format(Math.Max(0, load.FreeBytes))];

    static string State(HostReply host) => host.Verdict?.State ?? host.State;

    static string Tls(string? mode) => mode == "only" ? "required" : mode ?? "";
}
