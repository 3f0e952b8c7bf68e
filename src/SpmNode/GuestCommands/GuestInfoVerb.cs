using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest info</c>.</summary>
static class GuestInfoVerb
{
    public static Command Create()
    {
        var (guest, url, json) = (WholeGuestCall.Guest(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("info", "Show a registered guest: its state, host, settings, disks and snapshots.") { guest, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url);
            var info = await node.GuestInfoAsync(parsed.GetValue(guest)!);
            if (parsed.GetValue(json))
            {
                Output.WriteJson(info);
                return;
            }
            Output.WriteTable(["", ""], RowsOf(info).Where(row => row.Value is not null).Select(row => new[] { row.Name, row.Value! }));
        });
        return command.In(DomainScope.Home);
    }

    static IEnumerable<(string Name, string? Value)> RowsOf(GuestInfoReply info)
    {
        var guest = info.Guest;
        return
        [
            ("guest", guest.Name), ("state", guest.State), ("reason", guest.Reason),
            ("complete with", guest.Unfinished), ("wanted", guest.Wanted), ("host", guest.Host), ("taken from", guest.Home),
            ("memory", guest.MemoryBytes is { } bytes ? SizeText.Format(bytes) : null),
            ("restart", guest.Restart == true ? "on" : "off"), ("autostart", guest.Autostart == true ? "on" : "off"),
            ("order", guest.Order is { } order ? $"{order}" : null),
            ("hosts", string.Join(", ", DefinitionReply.HostWords(guest.Hosts))),
            .. info.Drives.Select(drive => (drive.Target, (string?)Describe(drive))), ("outside the pool", guest.Outside),
            .. info.Snapshots.Select(one => ("snapshot", (string?)$"{one.Name}, {one.Taken:yyyy-MM-dd HH:mm:ss} UTC, {one.State}")),
            .. info.Unfit.GroupBy(host => host.Value, host => host.Key)
                .Select(same => ("cannot start on", (string?)$"{string.Join(", ", same)}: {same.Key}")),
            ("uuid", $"{guest.Uuid}"), ("revision", guest.Revision),
        ];
    }

    static string Describe(GuestDriveReply drive)
    {
        var place = drive.Domain is { } domain ? $"in domain '{domain}'" : "in no domain that answers";
        var size = drive is { SizeBytes: { } all, UsedBytes: { } used } ? $", {SizeText.Format(all)}, using {SizeText.Format(used)}" : "";
        return $"{drive.Name ?? drive.Disk} {place}{size}{(drive.ReadOnly ? ", read-only" : "")}";
    }
}
