using System.CommandLine;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm backup list|verify|prune</c>. They need no node.</summary>
static class BackupDirectoryVerbs
{
    public static Command Create() => new("backup", "Create, list, verify and restore backups of disks")
    {
        BackupVerbs.Create().First().As("create", "volume backup"), BackupVerbs.Create().Last().As("restore", "volume restore"),
        Verb("list", "List the backups in a directory, by disk.", verifies: false),
        Verb("verify", "Check that every backup in a directory has its whole chain and matches its checksum.", verifies: true),
        Prune(),
    };

    static Command Verb(string name, string description, bool verifies)
    {
        var (directory, json) = (new Argument<string>("directory") { Description = "as given to --to" }, CommonOptions.Json());
        var command = new Command(name, description) { directory, json };
        command.SetAction(async (parsed, stop) =>
        {
            var catalog = new BackupCatalog(parsed.GetValue(directory)!, PlainFile.OpenImage);
            List<BackupListEntry> entries = [];
            foreach (var backup in catalog.All.Reverse().OrderBy(one => ($"{one.Disk}", one.Disk.Image)))
            {
                entries.Add(EntryOf(backup, verifies ? await catalog.VerifyAsync(backup, stop) : catalog.ProblemOf(backup)));
            }
            Print(entries, verifies ? "verified" : "complete", parsed.GetValue(json));
            var archives = verifies ? GuestArchives.ProblemsIn(parsed.GetValue(directory)!) : [];
            List<string> unreadable = [.. catalog.Unreadable.Values, .. archives];
            foreach (var problem in unreadable)
            {
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: {problem}"));
            }
            if (verifies && entries.Count(entry => entry.Problem is not null) + unreadable.Count is > 0 and var broken)
            {
                throw Refusal.Damaged($"{broken} of the backups cannot be restored. Replace the missing or changed files from a copy, "
                    + "or delete those backups and run 'spm volume backup --auto'.");
            }
            if (verifies && entries is [])
            {
                throw Refusal.NotFound($"{parsed.GetValue(directory)} contains no backups. Check that it is mounted and readable.");
            }
        });
        return command;
    }

    static Command Prune()
    {
        var (directory, json) = (new Argument<string>("directory") { Description = "as given to --to" }, CommonOptions.Json());
        var keep = new Option<int>("--keep") { Description = "how many of each disk's newest backups stay restorable", Required = true };
        var only = new Option<string>("--disk") { Description = "prune only this disk: its alias or image UUID" };
        var dryRun = new Option<bool>("--dry-run") { Description = "only list what would be deleted" };
        var command = new Command("prune", "Delete the oldest chains of automatic backups.") { directory, keep, only, dryRun, json };
        command.SetAction(async (parsed, stop) =>
        {
            var (path, name, isDry) = (parsed.GetValue(directory)!, parsed.GetValue(only)?.Trim(), parsed.GetValue(dryRun));
            var count = parsed.GetValue(keep) is > 0 and var given ? given : throw Refusal.Invalid("--keep must be at least 1.");
            var backups = new BackupCatalog(path, PlainFile.OpenImage).Named(name) is [_, ..] found ? found : throw Refusal.NotFound(
                $"{path} contains no backups{(name is null ? "" : $" of '{name}'")}. Check that it is mounted, and see 'spm backup list'.");
            var (entries, failures) = (new List<BackupListEntry>(), new List<Refusal>());
            foreach (var disk in backups.Select(one => one.Disk).Distinct())
            {
                try
                {
                    await PruneAsync(path, disk, count, isDry, entries, stop);
                }
                catch (Refusal failed)
                {
                    failures.Add(new Refusal(failed.Code, $"'{disk}': {failed.Message}"));
                }
            }
            Print(entries, isDry ? "would be deleted" : "deleted", parsed.GetValue(json));
            return failures is [] ? 0 : Failures.Report(string.Join('\n', failures.Select(one => one.Message)), $"{failures[0].Code}");
        });
        return command;
    }

    static async Task PruneAsync(string path, BackedUpDisk disk, int keep, bool isDry, List<BackupListEntry> pruned, CancellationToken stop)
    {
        await using var locked = isDry ? null : BackupDirectory.Lock(path, disk.Image);
        var catalog = new BackupCatalog(path, PlainFile.OpenImage, [disk.Image]);
        var entries = catalog.SeriesOf(disk).ToDictionary(one => one.File, one => EntryOf(one, null));
        var (deleted, damage) = await BackupPruning.RunAsync(catalog, disk, keep, stop, isDry);
        pruned.AddRange(deleted.Select(one => entries[one.File]).Reverse());
        if (damage is not null)
        {
            throw Refusal.Damaged($"{damage}. Damaged backups do not count towards --keep; "
                + $"'spm backup verify {Shell.Word(path)}' lists them.");
        }
    }

    static BackupListEntry EntryOf(StoredBackup backup, string? problem)
    {
        var (file, manifest) = backup;
        return new($"{backup.Disk}", manifest.Image, manifest.Checkpoint, manifest.Since, manifest.Taken, manifest.SizeBytes, file,
            File.Exists(file) ? new FileInfo(file).Length : 0, problem);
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

sealed record BackupListEntry(
    string Disk, string Image, string Checkpoint, string? Since, DateTimeOffset Taken, long SizeBytes, string File, long FileBytes,
    string? Problem);
