using System.CommandLine;
using OvirtSpm.Guests.Watches;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm guest …</c>: manages the guests that a node monitors.</summary>
static class GuestVerbs
{
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<string> on = CommonOptions.On();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create() => new("guest", "Guests: their disks, their definitions, and whether they run")
    {
        Watch(), List(), GuestInfoVerb.Create(), Forget(), FullCommands.Create("guest import"),
        AttachmentVerbs.Plug(), AttachmentVerbs.Unplug(), MigrationVerbs.Prepare(), MigrationVerbs.Migrate(), MigrationVerbs.Settle(),
        DefinitionVerbs.Register(), DefinitionVerbs.Unregister(), DefinitionVerbs.Start(), GuestControlVerbs.Stop(),
        GuestControlVerbs.DiscardMemory(), GuestControlVerbs.Set(), GuestCloneVerb.Create(), WholeGuestVerbs.Rename(),
        WholeGuestVerbs.Delete(), FullCommands.Create("guest restore"),
    };

    static Command Watch()
    {
        var qmp = new Option<string>("--qmp") { Description = "full path of QEMU's QMP socket", Required = true };
        var name = new Option<string>("--name") { Description = "display name of the guest" };
        var agent = new Option<string>("--agent")
        {
            Description = "full path of the QEMU guest agent's socket, used to freeze file systems for snapshots and backups",
        };
        var behavior = new Option<string>("--resume-behavior")
        {
            Description = "after a storage error: auto_resume (default) resumes the guest when the storage recovers, leave_paused does "
                + "not, kill terminates it if the outage lasts too long",
        }.AcceptOnlyFromAmong([.. ResumeBehaviors.Names]);
        var killAfter = new Option<double?>("--kill-after")
        {
            Description = "with kill: seconds for which the guest may stay paused (default 80)",
        };
        var command = new Command("watch", "Watch a guest on the node's host: extend its disks, and resume it after a pause. Repeat the "
            + "command to change the resume behavior.")
        {
            qmp, name, agent, behavior, killAfter, on, url, json,
        };
        command.SetAction(async parsed =>
        {
            await using var node = await At(parsed);
            await PrintAsync(parsed, node, [await node.WatchGuestAsync(new WatchGuestRequest(
                parsed.GetValue(qmp)!, parsed.GetValue(name), parsed.GetValue(behavior), parsed.GetValue(killAfter), parsed.GetValue(agent)))]);
        });
        return command.In(DomainScope.NamedForGuest);
    }

    static Command List()
    {
        var all = new Option<bool>("--all") { Description = "list the guests of all hosts, and the registered ones that are stopped" };
        var addresses = new Option<bool>("--addresses") { Description = "as --all, with the MAC addresses and the agents' IP addresses" };
        var command = new Command("list", "List the guests that a node watches.") { all, addresses, on, url, json };
        bool IsOfPool(ParseResult parsed) => parsed.GetValue(all) || parsed.GetValue(addresses);
        GuestList ListOf(ParseResult parsed) => new(parsed.GetValue(addresses), parsed.GetValue(json));
        command.SetAction(async parsed =>
        {
            await using var node = await At(parsed);
            if (IsOfPool(parsed))
            {
                await ListOf(parsed).PrintAsync(node);
                return;
            }
            await PrintAsync(parsed, node, await node.GuestsAsync());
        });
        return command.In(parsed => IsOfPool(parsed)
            ? new DomainScope.WholeHost(route => ListOf(parsed).PrintAsync(route, parsed.GetValue(on)))
            : DomainScope.All);
    }

    static Command Forget()
    {
        var name = new Argument<string>("name") { Description = "as shown by 'spm guest list'" };
        var command = new Command("forget", "Stop watching a guest. Its disks are no longer extended before they fill up.")
            { name, on, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = await At(parsed);
            var left = await node.ForgetGuestAsync(parsed.GetValue(name)!);
            if (left is [])
            {
                Output.Print(parsed.GetValue(json), left, PlainText.Line($"guest '{parsed.GetValue(name)}' is no longer watched"));
                return;
            }
            await PrintAsync(parsed, node, left);
        });
        return command.In(parsed => new DomainScope.OfGuest(parsed.GetValue(name)!));
    }

    static async Task PrintAsync(ParseResult parsed, NodeClient node, IReadOnlyList<GuestReply> guests)
    {
        if (parsed.GetValue(json))
        {
            Output.WriteJson(guests);
            return;
        }
        var volumes = guests.SelectMany(guest => guest.Disks).Select(disk => disk.Volume).ToList();
        var names = volumes is [] ? VolumeNames.None : await NameLookup.ReadAsync(node);
        var id = VolumeIds.Shorten(volumes, VolumeIds.AmongSome);
        string NameOf(GuestDiskReply disk) => names.Find(disk.Volume) ?? id(disk.Volume);
        Output.WriteTable(["GUEST", "STATE", "DISK", "ALLOCATED", "WRITTEN", "EXTENDS", "LAST EXTEND", "NOTE"], guests.SelectMany(guest =>
            guest.Disks.Count == 0
                ? [[guest.Name, guest.State, "", "", "", "", "", ""]]
                : guest.Disks.Select(disk => new[]
                {
                    guest.Name, guest.State, NameOf(disk), SizeText.Format(disk.AllocatedBytes),
                    disk.HighestWrittenBytes is { } high ? SizeText.Format(high) : "", $"{disk.Extends}",
                    disk.LastLatencyMilliseconds is { } last ? $"{last:0.0} ms" : "",
                    disk.State is "new" or "quiet" ? "" : disk.State,
                })));
        // Reasons are too long for a column, so print them below the table.
        foreach (var (what, why) in guests.SelectMany(guest =>
            guest.Disks.Select(disk => ($"{guest.Name}, {NameOf(disk)}", CauseOf(disk))).Prepend((guest.Name, guest.Why))))
        {
            if (!string.IsNullOrWhiteSpace(why))
            {
                Console.Out.WriteLine(PlainText.Line($"{what}: {why}"));
            }
        }

        static string? CauseOf(GuestDiskReply disk) => disk.Why is { } refusal ? ExtendCause.Of(refusal, disk.Volume) : null;
    }

    static Task<NodeClient> At(ParseResult parsed) => CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(10)).OnAsync(parsed.GetValue(on));
}
