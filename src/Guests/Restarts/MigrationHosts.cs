using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Guests.Restarts;

/// <summary>What the list of hosts shows about the two ends of a migration.</summary>
static class MigrationHosts
{
    public static string WayBackFor(string host) => $"To return it to service, run: spm host maintenance {Shell.Word(host)} off";

    /// <param name="host">A name or a host id.</param>
    public static HostReply Find(IEnumerable<HostReply> hosts, string host) =>
        hosts.Where(one => one.Name == host.Trim() || $"{one.HostId}" == host.Trim()).MaxBy(one => one.State == "live")
        ?? throw Refusal.NotFound($"the pool has no host '{host}'. 'spm host list' shows its hosts.");

    /// <summary>Its node can neither send nor receive a guest.</summary>
    public static bool IsOld(HostReply host) => Builds.PoolVersionOf(host.Build) == Superblock.SecondVersion;

    public static string UpgradeAdvice(HostReply host) =>
        $"Upgrade ovirt-spm on '{host.Name}' first. That needs no migration, because its guests keep running";

    public static void RequireUpgraded(HostReply host)
    {
        if (IsOld(host))
        {
            throw Refusal.Unsupported($"the node of '{host.Name}' runs {Builds.NameOf(host.Build)}, which cannot take part in a "
                + $"migration. {UpgradeAdvice(host)}.");
        }
    }

    /// <summary>For the node that a command has contacted, which would not know the route.</summary>
    public static async Task RequireUpgradedAsync(NodeClient node)
    {
        var id = (await node.StatusAsync()).HostId;
        if ((await node.HostsAsync()).FirstOrDefault(host => host.HostId == id) is { } own)
        {
            RequireUpgraded(own);
        }
    }
}
