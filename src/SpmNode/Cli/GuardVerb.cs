using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain guard</c>: protects a domain from accidental changes by lvm2 on any host.</summary>
static class GuardVerb
{
    public static Command Create() => new("guard", "Prevent stock lvm2 on any host from changing a domain")
    {
        Verb("on", "Set a system ID on the volume group that matches no host. Refused for domains that oVirt uses.", on: true),
        Verb("off", "Remove that system ID.", on: false),
        Verb("show", "Show whether the guard is on, and which lvm2 commands it blocks.", on: null),
    };

    static Command Verb(string name, string what, bool? on)
    {
        var (lun, url, sectorSize, json, wait) = (CommonOptions.Lun(), CommonOptions.Url(), CommonOptions.SectorSize(), CommonOptions.Json(), CommonOptions.Wait());
        var command = new Command(name, what) { lun, url, sectorSize, json };
        if (on is not null)
        {
            command.Add(wait);
        }
        command.SetAction(async parsed =>
        {
            var target = CommonOptions.Target(parsed, lun, url);
            if (target.Lun is { } place)
            {
                DomainAddress.RefuseDirectory(place, "has no volume group that lvm2 could change, so there is nothing to guard");
            }
            await using var pool = StorageKinds.OpenPool(parsed, target, sectorSize, on is null ? null : wait);
            var guard = await pool.AskAsync(new GuardRequest(on));
            if (parsed.GetValue(json))
            {
                Output.WriteJson(guard);
            }
            else
            {
                Output.WriteTable(["", ""], Rows(guard));
            }
        });
        return command.In(DomainScope.Home);
    }

    static IEnumerable<string[]> Rows(GuardReply guard) =>
    [
        ["volume group", guard.VolumeGroup],
        ["guard", guard.On ? "on" : guard.SystemId is null ? "off" : "off; another program set the system ID below"],
        ["system ID", guard.SystemId ?? "none"],
        ["autoactivation", guard.NoAutoActivation ? "disabled" : "enabled"],
        .. guard.Refused.Select((line, at) => new[] { at == 0 ? "lvm2 refuses" : "", line }),
        .. guard.On ? (string[][])[["lvm2 hides", "lvs, vgs, pvs, vgcfgbackup show it with --foreign; pvck reads it"]] : [],
        .. guard.NotStopped.Select((line, at) => new[] { at == 0 ? "not blocked" : "", line }),
    ];
}
