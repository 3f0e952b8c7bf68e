using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest clone</c> and <c>delete</c>.</summary>
static class WholeGuestVerbs
{
    static readonly Argument<string> guest = WholeGuestCall.Guest();
    static readonly Option<string> url = CommonOptions.Url(), request = WholeGuestCall.Request();
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Clone()
    {
        var name = new Argument<string>("name") { Description = "name of the new guest" };
        var restart = new Option<bool>("--restart") { Description = "mark the new guest, so that the SPM keeps it running" };
        var start = new Option<bool>("--start") { Description = "start the new guest on the host with most free memory" };
        var command = new Command("clone", "Copy a stopped guest with its disks and UEFI variables. The copy has new addresses and an "
            + "empty TPM.") { guest, name, restart, start, request, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (call, copy) = (CallOf(parsed, stop), parsed.GetValue(name)!.Trim());
            var reply = await call.RunAsync("cloning", new CloneGuestRequest(copy, parsed.GetValue(restart)) { Disk = NameIn(parsed) });
            if (reply.Changed && !parsed.GetValue(start))
            {
                // The original's host has made the copy, but the user's next virsh command runs here. This host may have no libvirt.
                await using var node = CommonOptions.NodeAt(parsed, url);
                await Refusal.OrNullAsync(() => node.StepAsync(new DefinitionStep.Define(copy)));
            }
            var started = parsed.GetValue(start) && reply.Changed ? await StartAsync(parsed, copy) : null;
            var place = started is null ? "" : $", which is running on '{started.Host}'";
            call.Print(reply with { Guest = started ?? reply.Guest }, $"cloned guest '{NameIn(parsed)}' to '{copy}'{place}");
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

    static async Task<DefinitionReply> StartAsync(ParseResult parsed, string copy)
    {
        try
        {
            await using var node = CommonOptions.NodeAt(parsed, url);
            var started = await node.StartGuestAsync(copy, new(Anywhere: true));
            DefinitionVerbs.Report(started);
            return started;
        }
        catch (Refusal)
        {
            CommandContext.Note($"guest '{copy}' was created. To start it, run 'spm guest start {Shell.Name(copy, "--on auto")}'");
            throw;
        }
    }

    static string LossOf(GuestInfoReply info, bool withDisks)
    {
        var names = string.Join(", ", info.Drives.Where(drive => !drive.ReadOnly).Select(drive => $"'{drive.Name ?? drive.Disk}'"));
        var disks = withDisks ? $", and its disks {names} with their snapshots" : ". Its disks stay in the pool";
        return $"this permanently deletes guest '{info.Guest.Name}'{disks}";
    }
}
