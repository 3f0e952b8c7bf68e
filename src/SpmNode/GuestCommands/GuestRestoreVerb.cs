using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.Setup;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest restore</c>.</summary>
static class GuestRestoreVerb
{
    public static Command Create()
    {
        var directory = new Argument<string>("directory") { Description = "as given to 'spm volume backup --to'" };
        var guest = new Argument<string>("guest") { Description = "the guest's name or UUID" };
        var checkpoint = new Option<string>("--checkpoint") { Description = "checkpoint to restore; the newest by default" };
        var name = new Option<string>("--name") { Description = "restore a copy with this name, a new UUID and new MAC addresses" };
        var inPlace = new Option<bool>("--in-place")
        {
            Description = "roll the stopped, registered guest back, and keep its previous disks, definition and firmware state",
        };
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("restore", "Restore a libvirt guest from a backup: its disks, definition, UEFI variables and TPM. If it "
            + "is interrupted, repeat the command.") { directory, guest, checkpoint, name, inPlace, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var copyName = parsed.GetValue(name)?.Trim();
            if (copyName is not null && parsed.GetValue(inPlace))
            {
                throw Refusal.Invalid("--in-place replaces the original guest, so it cannot be combined with --name.");
            }
            var context = CommandContext.Create(parsed.GetValue(json), stop).WithHostDomains();
            context = context with { HasLibvirt = CommandContext.HasHook };
            var chosen = DomainRoute.Current is { IsProvisional: true } ? null : CommonOptions.UrlOf(parsed, url);
            var source = await GuestSource.FindAsync(
                context, parsed.GetValue(directory)!, parsed.GetValue(guest)!.Trim(), parsed.GetValue(checkpoint)?.Trim(), chosen);
            var restored = await (parsed.GetValue(inPlace) ? new RestoreInPlace(context, source).RunAsync(chosen)
                : new GuestRestore(context, source, copyName).RunAsync(chosen));
            DefinitionVerbs.Report(restored);
            Output.Print(parsed.GetValue(json), restored, PlainText.Line($"guest '{restored.Name}' is restored and registered"));
        });
        return command.In(DomainScope.Deferred);
    }
}
