using OvirtSpm.Guests.Backups;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm volume backup --auto</c>: one guest after another; a failure does not stop the rest.</summary>
/// <param name="keep">Null: nothing is pruned.</param>
sealed class AutoBackup(string url, string directory, int? keep, int fullEvery, bool asJson)
{
    const int WouldBlock = 11;

    readonly List<BackupReply> written = [];
    readonly List<Refusal> failures = [];

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(GuestWork.Backup work, CancellationToken stop)
    {
        await using var node = TokenClient.OfUser(url);
        var status = await node.StatusAsync();
        Directory.CreateDirectory(directory);
        RemoveLeftovers();
        var checkpoint = Enumerable.Range(1, int.MaxValue).Select(count => count == 1 ? work.Checkpoint : $"{work.Checkpoint}-{count}")
            .First(name => !Path.Exists(Path.Combine(directory, name)));
        var groups = await new BackupSelection(node, status, directory, Fail).GroupsAsync(work);
        // Starts the clock for new disks, so that one whose backup never succeeds raises the alert too.
        foreach (var disks in groups.SelectMany(group => group).Chunk(50).DefaultIfEmpty([]))
        {
            await ReportAsync(node, disks, succeeded: false);
        }
        foreach (var disks in groups)
        {
            List<FileStream> locks = [];
            try
            {
                locks.AddRange(disks.DistinctBy(disk => disk.Image).Select(Lock));
                await WriteAsync(disks, work with { Checkpoint = checkpoint }, status.Name, stop);
                await ReportAsync(node, disks, succeeded: true);
                await PruneAsync(disks, stop);
            }
            catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException or WorkCancelledException
                && !stop.IsCancellationRequested)
            {
                Fail(string.Join(", ", disks.Select(disk => $"'{disk.Alias ?? disk.Volume}'")), failed);
            }
            finally
            {
                locks.ForEach(held => held.Dispose());
            }
        }
        if (asJson || (groups, failures) is ([], []))
        {
            Output.Say(asJson, written, $"host '{status.Name}' has no guests to back up");
        }
        return failures is [] ? 0 : Failures.Tell(string.Join('\n', failures.Select(failure => failure.Message)), $"{failures[0].Code}");
    }

    async Task WriteAsync(VolumeReply[] disks, GuestWork.Backup work, string host, CancellationToken stop)
    {
        var catalog = CatalogOf(disks);
        var plans = disks.ToDictionary(disk => disk.Volume, disk => BackupPlan.For(BackedUpDisk.Of(disk), catalog, fullEvery));
        var bases = plans.Where(one => one.Value.Checkpoint is not null)
            .ToDictionary(one => one.Key, one => one.Value.Checkpoint!.Manifest.Id);
        using var folder = new BackupFolder(directory, work with { Guest = null, Disks = [.. plans.Keys], Bases = bases }, plans, host);
        foreach (var file in await TerminalProgress.RunAsync("backup", asJson, progress => folder.FillAsync(url, null, progress, stop)))
        {
            written.Add(file);
            Say($"{file.Alias ?? file.Volume}: {(file.Since is null ? "full" : "incremental")} backup ({file.Reason}), "
                + $"{SizeText.Format(new FileInfo(file.File).Length)} in {file.File}");
            if (plans[file.Volume] is { IsDamaged: true, WhyFull: var problem })
            {
                FailDamaged(file.Alias ?? file.Volume, problem);
            }
        }
    }

    async Task PruneAsync(VolumeReply[] disks, CancellationToken stop)
    {
        foreach (var disk in keep is null ? [] : disks.Select(BackedUpDisk.Of))
        {
            var (deleted, damage) = await BackupPruning.RunAsync(CatalogOf(disks), disk, keep!.Value, stop);
            if (deleted is not [])
            {
                Say($"{disk}: pruned {string.Join(", ", deleted.Select(one => one.Manifest.Checkpoint).Reverse())}");
            }
            if (damage is not null)
            {
                FailDamaged($"{disk}", damage);
            }
        }
    }

    BackupCatalog CatalogOf(VolumeReply[] disks) => new(directory, ImageFile.Open, [.. disks.Select(disk => disk.Image)]);

    /// <summary>One lock per disk, because all hosts may write to one directory at the same time.</summary>
    FileStream Lock(VolumeReply disk)
    {
        var folder = Directory.CreateDirectory(Path.Combine(directory, ".locks"), BackupFolder.Private);
        var path = Path.Combine(folder.FullName, $"{Guid.Parse(disk.Image)}");
        try
        {
            return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException held) when (held.HResult == WouldBlock)
        {
            throw Refusal.Conflict($"another backup of this disk to {directory} is running. Wait for it to complete.");
        }
    }

    /// <summary>Removes the partial files of killed runs, whose checkpoint names are never used again.</summary>
    void RemoveLeftovers()
    {
        const string Prefix = ".*-????????.qcow2.", Suffix = ".part";
        var options = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = 1, AttributesToSkip = 0 };
        foreach (var folder in Directory.GetDirectories(directory, $"{Prefix}*{Suffix}", options).Select(Path.GetDirectoryName).Distinct())
        {
            ScratchDirectory.RemoveLeftovers(folder!, Prefix, Suffix);
            BackupPruning.RemoveIfEmpty(folder!);
        }
    }

    static async Task ReportAsync(NodeClient node, VolumeReply[] disks, bool succeeded)
    {
        try
        {
            await node.ReportAsync(new BackupReport([.. disks.Select(BackedUpDisk.Of)], succeeded));
        }
        catch (Refusal failed)
        {
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: the backup metric was not updated: {failed.Message}"));
        }
    }

    void FailDamaged(string disk, string problem) => Fail($"some backups of '{disk}' cannot be restored", Refusal.Damaged(
        $"{problem}. 'spm backup verify {directory}' shows which; they do not count towards --keep."));

    void Fail(string what, Exception why) =>
        failures.Add(new Refusal((why as Refusal)?.Code ?? RefusalCode.Unavailable, $"{what}: {why.Message}"));

    void Say(string line) => (asJson ? Console.Error : Console.Out).WriteLine(PlainText.Line(line));
}
