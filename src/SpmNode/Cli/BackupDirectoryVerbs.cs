using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm backup list|verify|prune</c>. They need no node.</summary>
static class BackupDirectoryVerbs
{
    static readonly Argument<string> directory = new("directory") { Description = "as given to --to" };
    static readonly Option<bool> json = CommonOptions.Json();

    public static Command Create() => new("backup", "Create, list, verify and restore backups of disks")
    {
        BackupVerbs.Backup().As("create", "volume backup"), BackupVerbs.Restore().As("restore", "volume restore"),
        List(), Verify(), Prune(), BackupHealthVerbs.Forget(), BackupHealthVerbs.Report(),
    };

    static Command List()
    {
        var guests = new Option<bool>("--guests") { Description = "list the backups of whole guests instead" };
        var command = new Command("list", "List the backups in a directory, by disk.") { directory, guests, json };
        command.SetAction(async (parsed, stop) =>
        {
            var catalog = CatalogOf(parsed);
            var inspection = new BackupInspection(CommandContext.Create(stop: stop), catalog);
            if (parsed.GetValue(guests))
            {
                Print(await inspection.GuestsAsync(readsData: false), parsed.GetValue(json));
                return;
            }
            Print(await inspection.DisksAsync(readsData: false), "complete", parsed.GetValue(json));
            catalog.Unreadable.Values.ToList().ForEach(CommandContext.Note);
        });
        return command;
    }

    static Command Verify()
    {
        var command = new Command("verify", "Check that every backup of a disk or guest in a directory has its whole chain and matches "
            + "its checksum.") { directory, json };
        command.SetAction(async (parsed, stop) =>
        {
            var inspection = new BackupInspection(CommandContext.Create(stop: stop), CatalogOf(parsed));
            var disks = await inspection.DisksAsync(readsData: true);
            Print(disks, "verified", parsed.GetValue(json));
            await inspection.RequireRestorableAsync(disks);
        });
        return command;
    }

    static Command Prune()
    {
        var keep = new Option<int>("--keep") { Description = "how many of each disk's newest backups stay restorable", Required = true };
        var only = new Option<string>("--disk") { Description = "prune only this disk: its alias or image UUID" };
        var dryRun = new Option<bool>("--dry-run") { Description = "only list what would be deleted" };
        var command = new Command("prune", "Delete the oldest chains of automatic backups.") { directory, keep, only, dryRun, json };
        command.SetAction(async (parsed, stop) =>
        {
            var count = parsed.GetValue(keep) is > 0 and var given ? given : throw Refusal.Invalid("--keep must be at least 1.");
            var inspection = new BackupInspection(CommandContext.Create(stop: stop), CatalogOf(parsed));
            var (entries, failures) = await inspection.PruneAsync(parsed.GetValue(only)?.Trim(), count, parsed.GetValue(dryRun));
            Print(entries, parsed.GetValue(dryRun) ? "would be deleted" : "deleted", parsed.GetValue(json));
            return failures is [] ? 0 : Failures.Report(string.Join('\n', failures.Select(one => one.Message)), $"{failures[0].Code}");
        });
        return command;
    }

    static BackupCatalog CatalogOf(ParseResult parsed) => new(parsed.GetValue(directory)!, PlainFile.OpenImage);

    static void Print(List<ArchiveListEntry> entries, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(entries);
            return;
        }
        var namesakes = entries.DistinctBy(one => (one.Guest, one.Uuid)).CountBy(one => one.Guest).ToDictionary();
        Output.WriteTable(["GUEST", "CHECKPOINT", "TAKEN", "DISKS", "STATE"], entries.Select(one => new[]
        {
            namesakes[one.Guest] > 1 && one.Uuid is not null ? $"{one.Guest} ({one.Uuid})" : one.Guest,
            one.Checkpoint, one.Taken is null ? "–" : $"{one.Taken:yyyy-MM-dd HH:mm} UTC", string.Join(", ", one.Disks),
            one.Problem ?? StateOf(one),
        }));
    }

    static string StateOf(ArchiveListEntry entry)
    {
        var lack = entry.Missing is [] ? null : $"lacks {string.Join(", ", entry.Missing)}";
        var faults = new[] { lack, entry.FirmwareFault }.OfType<string>();
        return PlainText.Line(string.Join("; ", faults.DefaultIfEmpty("complete")));
    }

    static void Print(List<BackupListEntry> entries, string good, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(entries);
            return;
        }
        var namesakes = entries.DistinctBy(one => (one.Disk, one.Image)).CountBy(one => one.Disk).ToDictionary();
        Output.WriteTable(["DISK", "CHECKPOINT", "TAKEN", "KIND", "STORED", "STATE"], entries.Select(one => new[]
        {
            namesakes[one.Disk] > 1 ? $"{one.Disk} ({one.Image[..8]})" : one.Disk,
            one.Checkpoint, $"{one.Taken:yyyy-MM-dd HH:mm} UTC", one.Since is null ? "full" : "incremental",
            SizeText.Format(one.FileBytes), one.Problem ?? good,
        }));
    }
}
