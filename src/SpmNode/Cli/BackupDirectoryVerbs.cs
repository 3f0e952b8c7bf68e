using System.CommandLine;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Linux;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm backup list|verify</c>. They need no node.</summary>
static class BackupDirectoryVerbs
{
    public static Command Create() => new("backup", "Directories written by 'spm volume backup'")
    {
        Verb("list", "List the backups in a directory, by disk.", verifies: false),
        Verb("verify", "Check that every backup in a directory has its whole chain and matches its checksum.", verifies: true),
    };

    static Command Verb(string name, string description, bool verifies)
    {
        var (directory, json) = (new Argument<string>("directory") { Description = "as given to --to" }, CommonOptions.Json());
        var command = new Command(name, description) { directory, json };
        command.SetAction(async (parsed, stop) =>
        {
            var catalog = new BackupCatalog(parsed.GetValue(directory)!, ImageFile.Open);
            List<BackupListEntry> entries = [];
            foreach (var backup in catalog.All.OrderBy(one => ($"{one.Disk}", one.Disk.Image, one.Manifest.Taken)))
            {
                var (file, manifest) = backup;
                entries.Add(new BackupListEntry(
                    $"{backup.Disk}", manifest.Image, manifest.Checkpoint, manifest.Since, manifest.Taken, manifest.SizeBytes, file,
                    File.Exists(file) ? new FileInfo(file).Length : 0,
                    verifies ? await catalog.VerifyAsync(backup, stop) : catalog.ProblemOf(backup)));
            }
            Print(entries, verifies ? "verified" : "complete", parsed.GetValue(json));
            foreach (var problem in catalog.Unreadable.Values)
            {
                await Console.Error.WriteLineAsync(PlainText.Line($"spm: {problem}"));
            }
            if (verifies && entries.Count(entry => entry.Problem is not null) + catalog.Unreadable.Count is > 0 and var broken)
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

    static void Print(List<BackupListEntry> entries, string good, bool asJson)
    {
        if (asJson)
        {
            Output.WriteJson(entries);
            return;
        }
        Output.WriteTable(["DISK", "CHECKPOINT", "TAKEN", "KIND", "STORED", "STATE"], entries.Select(one => new[]
        {
            one.Disk, one.Checkpoint, $"{one.Taken:yyyy-MM-dd HH:mm} UTC", one.Since is null ? "full" : "incremental",
            SizeText.Format(one.FileBytes), one.Problem ?? good,
        }));
    }
}

sealed record BackupListEntry(
    string Disk, string Image, string Checkpoint, string? Since, DateTimeOffset Taken, long SizeBytes, string File, long FileBytes,
    string? Problem);
