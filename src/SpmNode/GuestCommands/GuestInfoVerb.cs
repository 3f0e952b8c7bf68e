using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest info</c>.</summary>
static class GuestInfoVerb
{
    public static Command Create()
    {
        var (guest, url, json) = (WholeGuestCall.Guest(), CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("info", "Show a registered guest: its state, host, settings, addresses, disks and snapshots.")
        {
            guest, url, json,
        };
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

    /// <param name="agent">Null if the guest is not known to run.</param>
    public static string AddressesOf(string? agent, IReadOnlyList<string>? addresses) => agent switch
    {
        GuestRunReply.Absent => "no agent",
        GuestRunReply.Silent => "no answer",
        _ => addresses is [_, ..] ? string.Join(',', addresses) : "–",
    };

    static IEnumerable<(string Name, string? Value)> RowsOf(GuestInfoReply info)
    {
        var (guest, run) = (info.Guest, info.Run);
        return
        [
            ("guest", guest.Name), ("state", guest.State), ("reason", guest.Reason),
            ("complete with", guest.Unfinished), ("wanted", guest.Wanted), ("host", guest.Host), ("taken from", guest.Home),
            ("memory", Pending(run?.MemoryBytes, guest.MemoryBytes, SizeText.Format)),
            ("cpus", Pending(run?.Cpus, guest.Cpus, count => $"{count}")),
            ("restart", guest.Restart == true ? "on" : "off"), ("autostart", guest.Autostart == true ? "on" : "off"),
            ("order", guest.Order is { } order ? $"{order}" : null),
            ("hosts", string.Join(", ", DefinitionReply.HostWords(guest.Hosts))),
            ("mac", (run?.Macs ?? guest.Macs) is [_, ..] macs ? string.Join(',', macs) : null),
            ("addresses", run is null ? null : AddressesOf(run.Agent, run.Addresses)), ("console", info.Console),
            .. info.Drives.Select(drive => (drive.Target, (string?)Describe(drive))), ("outside the pool", guest.Outside),
            .. info.Snapshots.Select(one => ("snapshot", (string?)$"{one.Name}, {one.Taken:yyyy-MM-dd HH:mm:ss} UTC, {one.State}")),
            .. info.Unfit.GroupBy(host => host.Value, host => host.Key)
                .Select(same => ("cannot start on", (string?)$"{string.Join(", ", same)}: {same.Key}")),
            ("uuid", $"{guest.Uuid}"), ("revision", guest.Revision),
        ];
    }

    static string? Pending(long? present, long? defined, Func<long, string> format)
    {
        if (defined is not { } next)
        {
            return null;
        }
        return present is { } now && format(now) != format(next) ? $"{format(now)}, and {format(next)} from its next start" : format(next);
    }

    static string Describe(GuestDriveReply drive)
    {
        var place = drive.Domain is { } domain ? $"in domain '{domain}'" : "in no domain that answers";
        var size = drive is { SizeBytes: { } all, UsedBytes: { } used } ? $", {SizeText.Format(all)}, using {SizeText.Format(used)}" : "";
        return $"{drive.Name ?? drive.Disk} {place}{size}{(drive.ReadOnly ? ", read-only" : "")}";
    }
}
