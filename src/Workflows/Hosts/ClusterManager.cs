using System.Xml;
using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Detects Pacemaker and Proxmox's HA manager on this host, and checks Pacemaker's settings for <c>spm doctor</c>.</summary>
static class ClusterManager
{
    const string Place = "pacemaker";

    /// <returns>The manager's command that moves a host's guests; null if no manager runs guests here.</returns>
    public static async Task<string?> StandbyCommandAsync(string host) =>
        Directory.Exists("/etc/pve/ha") ? $"ha-manager crm-command node-maintenance enable {Shell.Word(host)}"
        : await ReadConfigurationAsync() is { } cib && GuestsIn(cib).Any() ? $"crm node standby {Shell.Word(host)}" : null;

    /// <returns>Null if Pacemaker is not running, or this user may not query it.</returns>
    public static async Task<XElement?> ReadConfigurationAsync()
    {
        try
        {
            return !Directory.Exists("/run/crm") ? null
                : XElement.Parse(await HostTool.RunAsync("pacemaker-cli-utils", "cibadmin", "--query", "--timeout=10"))
                    .Element("configuration");
        }
        catch (Exception absent) when (absent is Refusal or XmlException)
        {
            return null;
        }
    }

    /// <param name="hosts">The names of the pool's hosts.</param>
    /// <param name="lacksAgent">The domain is on a LUN, and this host has no fence agent.</param>
    public static List<Finding> Check(XElement cib, IReadOnlyList<string> hosts, bool lacksAgent)
    {
        if (!GuestsIn(cib).Any())
        {
            return [];
        }
        var members = cib.Elements("nodes").Elements("node").Select(node => (string?)node.Attribute("uname")).OfType<string>();
        var problems = members.Except(hosts, StringComparer.OrdinalIgnoreCase).Select(member =>
            $"the cluster node '{member}' is not a host of the pool. Each host needs the same name in corosync.conf and node.json")
            .ToList();
        if (lacksAgent)
        {
            problems.Add($"nothing frees the disks of a failed host. Write 'agent=fence_pacemaker' to {FenceAgents.DefaultFolder}/default");
        }
        if (ValueOf(cib.Elements("crm_config"), "stonith-action") is not ("off" or "poweroff"))
        {
            problems.Add("a fenced host that reboots without its node keeps its disks. Run 'crm_attribute -n stonith-action -v off'");
        }
        foreach (var guest in GuestsIn(cib))
        {
            var id = (string?)guest.Attribute("id");
            var sets = guest.AncestorsAndSelf().Elements("meta_attributes").Concat(cib.Elements("rsc_defaults"));
            if (ValueOf(sets, "failure-timeout")?.Any(digit => digit is >= '1' and <= '9') != true)
            {
                problems.Add($"a refused start of '{id}' is never repeated. Run "
                    + $"'crm_resource -r {Shell.Word(id)} --meta -p failure-timeout -v 5s'");
            }
        }
        return problems is [] ? [Finding.Fine(Place, "it repeats refused starts, and leaves fenced hosts off")]
            : problems.ConvertAll(problem => Finding.Wrong(Place, problem));
    }

    static IEnumerable<XElement> GuestsIn(XElement cib) =>
        cib.Elements("resources").Descendants().Where(resource => (string?)resource.Attribute("type") == "VirtualDomain");

    static string? ValueOf(IEnumerable<XElement> sets, string name) =>
        (string?)sets.Descendants("nvpair").FirstOrDefault(pair => (string?)pair.Attribute("name") == name)?.Attribute("value");
}
