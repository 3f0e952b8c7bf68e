using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest rename</c> and <c>delete</c>.</summary>
static class WholeGuestVerbs
{
    static readonly Argument<string> guest = WholeGuestCall.Guest();
    static readonly Option<string> url = CommonOptions.Url(), request = WholeGuestCall.Request();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Rename()
    {
        var name = new Argument<string>("name") { Description = "the guest's new name" };
        var command = new Command("rename", "Rename a stopped guest, and the disks and files that are named after it.")
        {
            guest, name, request, url, json,
        };
        command.SetAction(async (parsed, stop) =>
        {
            var (call, next) = (CallOf(parsed, stop), parsed.GetValue(name)!.Trim());
            var reply = await call.RunAsync("renaming", new RenameGuestRequest(next) { Disk = await SubjectAsync(parsed, next) });
            if (reply is { Changed: false, Guest: not null })
            {
                Output.Print(parsed.GetValue(json), reply, PlainText.Line($"guest '{next}' has that name already"));
                return;
            }
            call.Print(reply, $"renamed guest '{NameIn(parsed)}' to '{next}'");
        });
        return command.In(DomainScope.Home);
    }

    public static Command Delete()
    {
        var disks = new Option<bool>("--disks") { Description = "also delete its writable disks, except those that another guest uses" };
        var force = new Option<bool>("--force") { Description = "delete the disks despite unsaved edits, or a host that does not answer" };
        var yes = new Option<bool>("--yes") { Description = "do not prompt for confirmation" };
        var command = new Command("delete", "Delete a stopped guest from the pool and from the libvirt of every host. Prompts for "
            + "confirmation.") { guest, disks, force, yes, request, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (call, withDisks) = (CallOf(parsed, stop), parsed.GetValue(disks));
            GuestInfoReply? shown = null;
            if (!parsed.GetValue(yes))
            {
                await call.ConfirmAsync(async node => LossOf(shown = await node.GuestInfoAsync(NameIn(parsed)), withDisks));
            }
            // A repetition with a request id must send the same request, also with --yes.
            var confirmed = parsed.GetValue(request) is null ? shown?.Guest.Disks : null;
            var deletion = new DeleteGuestRequest(withDisks, confirmed, parsed.GetValue(force) ? true : null) { Disk = NameIn(parsed) };
            var reply = await call.RunAsync("deleting", deletion);
            call.Print(reply, $"deleted guest '{reply.Guest?.Name}'");
        });
        return command.In(DomainScope.Home);
    }

    static string NameIn(ParseResult parsed) => parsed.GetValue(guest)!.Trim();

    static WholeGuestCall CallOf(ParseResult parsed, CancellationToken stop) =>
        new(CommonOptions.UrlOf(parsed, url), parsed.GetValue(request), parsed.GetValue(json), stop);

    /// <summary>An interrupted rename may have left a blocked guest that has its new name already.</summary>
    static async Task<string> SubjectAsync(ParseResult parsed, string next)
    {
        await using var node = CommonOptions.NodeAt(parsed, url);
        var isHalfway = await node.FindGuestAsync(next) is { Unfinished: { } command } renamed
            && command.StartsWith($"spm guest rename {renamed.Uuid} ", StringComparison.Ordinal)
            && await node.FindGuestAsync(NameIn(parsed)) is null;
        return isHalfway ? next : NameIn(parsed);
    }

    static string LossOf(GuestInfoReply info, bool withDisks)
    {
        var names = string.Join(", ", info.Drives.Where(drive => !drive.ReadOnly).Select(drive => $"'{drive.Name ?? drive.Disk}'"));
        var disks = withDisks ? $", and its disks {names} with their snapshots" : ". Its disks stay in the pool";
        return $"this permanently deletes guest '{info.Guest.Name}'{disks}";
    }
}
