using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml;
using System.Xml.Linq;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Compares Pacemaker's configuration with the recipe in docs/guides/pacemaker.md, for <c>spm doctor</c>.</summary>
sealed partial class PacemakerCheck(XElement cib)
{
    const string Place = "pacemaker";

    /// <summary>With 5 s between them, these attempts outlast the failover of an SPM and the fencing of its host.</summary>
    const int LeastAttempts = 40;

    static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(20);

    /// <summary>The shortest timeout that suits a real guest, and that of the recipe.</summary>
    static readonly (string Operation, int LeastSeconds, string Advised, string Harm)[] timeouts =
    [
        ("start", 60, "5m", "a slow start is aborted"),
        ("stop", 120, "10m", "a guest that shuts down more slowly is destroyed"),
        ("migrate_to", 120, "30m", "a longer migration is aborted"),
    ];

    /// <param name="hosts">The names of the pool's hosts.</param>
    /// <param name="lacksAgent">The domain is on a LUN, and this host has no fence agent.</param>
    public List<Finding> Run(IReadOnlyList<string> hosts, bool lacksAgent)
    {
        var guests = ClusterManager.GuestsIn(cib).ToList();
        if (guests is [])
        {
            return [];
        }
        List<string> problems = [.. CheckCluster(hosts, lacksAgent), .. guests.SelectMany(CheckGuest)];
        if (problems is [])
        {
            return [Finding.Fine(Place, "it repeats refused starts, gives guests time to stop and migrate, and leaves fenced hosts off")];
        }
        return problems.ConvertAll(problem => Finding.Wrong(Place, problem));
    }

    IEnumerable<string> CheckCluster(IReadOnlyList<string> hosts, bool lacksAgent)
    {
        var members = cib.Elements("nodes").Elements("node").Select(node => (string?)node.Attribute("uname")).OfType<string>();
        foreach (var member in members.Except(hosts, StringComparer.OrdinalIgnoreCase))
        {
            yield return $"the cluster node '{member}' is not a host of the pool. "
                + "Each host needs the same name in corosync.conf and node.json";
        }
        if (lacksAgent)
        {
            yield return $"nothing frees the disks of a failed host. Write 'agent=fence_pacemaker' to {FenceAgents.DefaultFolder}/default";
        }
        // Later releases of Pacemaker call this property fencing-action.
        if ((Property("fencing-action") ?? Property("stonith-action")) is not ("off" or "poweroff"))
        {
            yield return "a fenced host that reboots without its node keeps its disks. Run 'crm_attribute -n stonith-action -v off'";
        }
    }

    IEnumerable<string> CheckGuest(XElement guest)
    {
        var id = (string?)guest.Attribute("id") ?? "";
        string Set(string name, string value) => $"'crm_resource -r {Shell.Word(id)} --meta -p {name} -v {value}'";
        var migrates = IsTrue(Meta(guest, "allow-migrate"));
        foreach (var (operation, leastSeconds, advised, harm) in timeouts.Where(one => migrates || one.Operation != "migrate_to"))
        {
            if (TimeoutOf(guest, operation).TotalSeconds is var seconds && seconds < leastSeconds)
            {
                yield return $"'{id}' has {seconds:0} s for {operation}, so {harm}. "
                    + $"Set 'op {operation} timeout={advised}' with 'crm configure edit {Shell.Word(id)}'";
            }
        }
        if (Meta(guest, "resource-stickiness") is null or "0")
        {
            yield return $"Pacemaker moves '{id}' whenever a host returns. Run {Set("resource-stickiness", "100")}";
        }
        // Each check assumes that the other advice is followed: a short failure-timeout may be all that repeats a refused start.
        var migration = AdvisedTimeoutOf(guest, "migrate_to");
        var expiry = Duration(Meta(guest, "failure-timeout")) ?? TimeSpan.Zero;
        // Pacemaker dates a failure from the start of its operation, and ignores one that has expired.
        var repeatsMigrations = migrates && expiry > TimeSpan.Zero && expiry <= migration;
        var retriesStarts = Property("start-failure-is-fatal") is { } fatal && !IsTrue(fatal);
        var needsRetries = repeatsMigrations || expiry == TimeSpan.Zero || expiry > TimeSpan.FromMinutes(1);
        var isBounded = int.TryParse(Meta(guest, "migration-threshold"), CultureInfo.InvariantCulture, out var attempts) && attempts > 0;
        if ((retriesStarts || needsRetries) && (!isBounded || attempts < LeastAttempts))
        {
            var harm = isBounded ? "is given up before its former host is fenced" : "has no limit on its attempts";
            yield return $"a refused start of '{id}' {harm}. Run {Set("migration-threshold", "60")}";
        }
        if (needsRetries && !retriesStarts)
        {
            yield return $"a refused start of '{id}' is not repeated before its failure expires. Give every other resource a "
                + "migration-threshold, or it will never leave a host where it cannot start. "
                + "Then run 'crm_attribute -n start-failure-is-fatal -v false'";
        }
        if (repeatsMigrations)
        {
            var seconds = Math.Max(3600, 2 * migration.TotalSeconds);
            yield return $"a failed migration of '{id}' is repeated without end. Run {Set("failure-timeout", $"{seconds:0}s")}";
        }
    }

    TimeSpan AdvisedTimeoutOf(XElement guest, string name)
    {
        var (present, rule) = (TimeoutOf(guest, name), timeouts.Single(one => one.Operation == name));
        return present.TotalSeconds < rule.LeastSeconds ? Duration(rule.Advised)!.Value : present;
    }

    string? Property(string name) => ValueOf(cib.Elements("crm_config"), name);

    string? Meta(XElement guest, string name) =>
        ValueOf(guest.AncestorsAndSelf().Elements("meta_attributes").Concat(cib.Elements("rsc_defaults")), name);

    TimeSpan TimeoutOf(XElement guest, string name)
    {
        var operation = guest.Elements("operations").Elements("op").Where(op => (string?)op.Attribute("name") == name).ToList();
        var value = (string?)operation.Attributes("timeout").FirstOrDefault()
            ?? ValueOf(operation.Concat(cib.Elements("op_defaults")), "timeout");
        return Duration(value) ?? DefaultTimeout;
    }

    static string? ValueOf(IEnumerable<XElement> sets, string name)
    {
        var pair = sets.Descendants("nvpair").FirstOrDefault(one => (string?)one.Attribute("name") == name);
        return ((string?)pair?.Attribute("value"))?.Trim().ToLowerInvariant();
    }

    static bool IsTrue(string? value) => value is "true" or "yes" or "y" or "on" or "1";

    /// <returns>Null if the text is not one of Pacemaker's durations.</returns>
    static TimeSpan? Duration(string? text)
    {
        if (IsoTime().IsMatch(text ?? ""))
        {
            return XmlConvert.ToTimeSpan(text!.ToUpperInvariant());
        }
        if (NumberWithUnit().Match(text ?? "") is not { Success: true, Groups: var parts })
        {
            return null;
        }
        var count = long.Parse(parts[1].Value, CultureInfo.InvariantCulture);
        return parts[2].Value.ToLowerInvariant() switch
        {
            "" or "s" or "sec" => TimeSpan.FromSeconds(count),
            "ms" or "msec" => TimeSpan.FromMilliseconds(count),
            "m" or "min" => TimeSpan.FromMinutes(count),
            "h" or "hr" => TimeSpan.FromHours(count),
            _ => null,
        };
    }

    [GeneratedRegex(@"\APT(?=.)([0-9]{1,6}H)?([0-9]{1,6}M)?([0-9]{1,8}S)?\z", RegexOptions.IgnoreCase)]
    private static partial Regex IsoTime();

    [GeneratedRegex(@"\A\s*([0-9]{1,8})\s*([a-zA-Z]*)\s*\z")]
    private static partial Regex NumberWithUnit();
}
