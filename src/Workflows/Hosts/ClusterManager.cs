using System.Xml;
using System.Xml.Linq;

namespace OvirtSpm.Workflows.Hosts;

/// <summary>Detects Pacemaker and Proxmox's HA manager on this host.</summary>
static class ClusterManager
{
    /// <returns>The manager's command that moves a host's guests; null if no manager runs guests here.</returns>
    public static async Task<string?> StandbyCommandAsync(string host)
    {
        if (Directory.Exists("/etc/pve/ha"))
        {
            return $"ha-manager crm-command node-maintenance enable {Shell.Word(host)}";
        }
        return await ReadConfigurationAsync() is { } cib && GuestsIn(cib).Any() ? $"crm node standby {Shell.Word(host)}" : null;
    }

    public static async Task RefuseAsync()
    {
        if (await StandbyCommandAsync("") is not null)
        {
            throw Refusal.Conflict("a cluster manager runs the guests, and would undo their moves. Move them with its own commands.");
        }
    }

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

    public static IEnumerable<XElement> GuestsIn(XElement cib) =>
        cib.Elements("resources").Descendants().Where(resource => (string?)resource.Attribute("type") == "VirtualDomain");
}
