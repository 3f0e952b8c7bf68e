using System.Text.RegularExpressions;

namespace OvirtSpm.Walk.Checks;

/// <summary>The conditions that a pool must reach by itself once failures stop.</summary>
static partial class StateCheck
{
    /// <summary>The walk backs up only some disks, and may give a backup up. The nodes' own warnings are checked by their texts.</summary>
    static readonly string[] LastingCodes = ["backup-missing", "backup-failed", "watchdog", "volumes", "late-write", "space"];

    public static void Nodes(Pool pool)
    {
        foreach (var domain in pool.Domains)
        {
            var views = pool.Hosts.ConvertAll(host => host.Nodes[domain].Get("status"));
            var roles = views.ConvertAll(view => view.Text("role"));
            Retry.Unless(roles.Order().SequenceEqual([.. Enumerable.Repeat("following", roles.Count - 1), "leading"]),
                $"{domain} has {string.Join(", ", roles)}");
            var spm = pool.Spms[domain] = pool.Hosts[roles.IndexOf("leading")];
            Retry.Unless(views.All(view => view.Text("leaderName") == spm.Name && view["deposedHostId"] is null),
                $"the takeover of {domain} by {spm} is incomplete");
        }
    }

    public static void Guests(Pool pool)
    {
        foreach (var disk in pool.Disks)
        {
            if (disk.Guest is { } guest && (!guest.IsIdle || guest.Vm.HasExited))
            {
                throw new Retry($"the guest of {disk.Name} cannot write (state {guest.Vm.State}), "
                    + $"with {pool.Get(disk.Domain, "domain").Number("freeBytes") / MiB} MiB free");
            }
        }
    }

    /// <remarks>Earlier releases lack the route.</remarks>
    public static void DiskTasks(Pool pool) => None("tasks are running", pool.Nodes.SelectMany(node =>
        node.Get("hosts").Items().Exists(host => host.Text("build") is ['1', '.', '0', ..]) ? [] : Running(node.Get("disk-tasks"))));

    public static void Tasks(Pool pool)
    {
        DiskTasks(pool);
        var spms = pool.Domains.Select(domain => pool.Spms[domain].Nodes[domain]).ToList();
        None("tasks are running", pool.Nodes.SelectMany(node => Running(node.Get("guest-tasks"))));
        None("tasks are running", spms.SelectMany(node => Running(node.Get("tasks"))));
        foreach (var journal in spms.Select(node => node.Get("journal")))
        {
            None("operations are open", journal["open"].Items());
            None("the journal is damaged", journal["damage"].Items());
        }
    }

    public static List<JsonNode> Running(JsonNode tasks) => tasks.Items().FindAll(task => task.Text("hasEnded") != "true");

    public static void Domains(Pool pool) => None("the domain check fails", pool.Domains
        .SelectMany(domain => pool.Get(domain, "domain/check")["findings"].Items()).Where(finding => finding.Text("ok") != "true"));

    public static void Warnings(Pool pool, bool allowsLowSpace)
    {
        foreach (var node in pool.Nodes)
        {
            None($"{node} warns", node.Get("status")["warnings"].Items()
                .Where(warning => !Lasting().IsMatch($"{warning}") && !(allowsLowSpace && LowSpace().IsMatch($"{warning}"))));
            None($"{node} has no clean verdict", ProblemsOf(node)
                .Where(problem => problem.Text("severity") != "note" && !LastingCodes.Contains(problem.Text("code"))));
        }
    }

    /// <returns>Nothing for a release before 1.3.0.</returns>
    static List<JsonNode> ProblemsOf(Service node)
    {
        try
        {
            return node.Get("health")["problems"].Items();
        }
        catch (Retry older) when (older.Message.Contains("health: NotFound", StringComparison.Ordinal))
        {
            return [];
        }
    }

    static void None(string problem, IEnumerable<JsonNode> found)
    {
        var text = string.Join(' ', found).ReplaceLineEndings("");
        Retry.Unless(text == "", $"{problem}: {text}");
    }

    /// <summary>Warnings that stay true without a failure. The forecast of a full pool covers the last five minutes.</summary>
    [GeneratedRegex("no watchdog|fragmented|stale metadata write|enough for about|or soon will be")]
    private static partial Regex Lasting();

    [GeneratedRegex("enlarge the pool")]
    private static partial Regex LowSpace();
}
