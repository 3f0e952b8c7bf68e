using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest restore</c>.</summary>
static class GuestRestoreVerb
{
    public static Command Create()
    {
        var directory = new Argument<string>("directory") { Description = "as given to 'spm volume backup --to'" };
        var guest = new Argument<string>("guest") { Description = "the guest's name in the backup" };
        var checkpoint = new Option<string>("--checkpoint") { Description = "checkpoint to restore; the newest by default" };
        var name = new Option<string>("--name") { Description = "restore a copy with this name, a new UUID and new MAC addresses" };
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("restore", "Restore a libvirt guest from a backup: its disks, definition, UEFI variables and TPM. If it "
            + "is interrupted, repeat the command.") { directory, guest, checkpoint, name, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(parsed.GetValue(directory) is [_, ..] given ? given : "."));
            var (which, moment) = (parsed.GetValue(guest)!.Trim(), parsed.GetValue(checkpoint)?.Trim());
            if (File.Exists(GuestArchives.PathOf(path, which)) && Path.GetDirectoryName(path) is { } parent)
            {
                // The user has named a checkpoint's folder, whose increments depend on its siblings.
                (path, moment) = (parent, moment ?? Path.GetFileName(path));
            }
            var catalog = new BackupCatalog(path, PlainFile.OpenImage);
            var (file, archive) = GuestArchives.Find(path, catalog, which, moment);
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: restoring {file}"));
            var context = CommandContext.Create(parsed.GetValue(json), stop).WithHostDomains();
            var chosen = DomainRoute.Current is { IsProvisional: true } ? null : CommonOptions.UrlOf(parsed, url);
            var restored = await new GuestRestore(context, archive, catalog, parsed.GetValue(name)?.Trim()).RunAsync(chosen);
            Output.Print(parsed.GetValue(json), restored, PlainText.Line($"guest '{restored.Name}' is restored and registered"));
        });
        return command.In(DomainScope.Deferred);
    }
}
