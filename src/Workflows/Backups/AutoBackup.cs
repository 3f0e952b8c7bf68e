using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Backups;

/// <param name="IsIdle">The host has nothing to back up.</param>
sealed record AutoBackupResult(string Host, IReadOnlyList<BackupReply> Written, IReadOnlyList<Refusal> Failures, bool IsIdle);

/// <summary><c>spm volume backup --auto</c>: backs up one guest after another, and continues after a failure.</summary>
/// <param name="keep">The number of backups to keep per disk, or null to disable pruning.</param>
sealed class AutoBackup(WorkflowContext context, string url, string directory, int? keep, int fullEvery)
{
    readonly List<BackupReply> written = [];
    readonly List<Refusal> failures = [];
    BackupCatalog? latest;

    /// <summary>Name patterns of the disks and guests to skip.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    public bool IsNewDirectory { get; init; }

    public bool VerifiesChains { get; init; } = true;

    public BackupWriter Writer { get; init; } = new();

    /// <summary>Receives a line for each result, as soon as it is known.</summary>
    public Action<string> Report { get; init; } = _ => { };

    public async Task<AutoBackupResult> RunAsync(GuestWork.Backup work)
    {
        var stop = context.Stop;
        await using var node = context.Connect(url);
        var status = await node.StatusAsync();
        await BackupDirectory.PrepareAsync(node, directory, marks: true, IsNewDirectory);
        RemoveLeftovers();
        var checkpoint = Enumerable.Range(1, int.MaxValue).Select(count => count == 1 ? work.Checkpoint : $"{work.Checkpoint}-{count}")
            .First(name => !Path.Exists(Path.Combine(directory, name)));
        var selection = new BackupSelection(context, node, status, directory, Excluded, Fail);
        var groups = await selection.GroupsAsync(work);
        // Starts the clock for new disks, so that one whose backup never succeeds raises the alert too.
        await ReportAsync(node, groups.SelectMany(group => group), new(null, Succeeded: false));
        await ReportSkippedAsync(node, selection.Skipped);
        // Prune all disks first: the first disk's backup may need the space that pruning the last one frees.
        foreach (var disks in keep is null ? [] : groups)
        {
            await WithLocksAsync(disks, () => PruneAsync(disks, reportsDamage: false, stop), stop);
        }
        foreach (var disks in groups)
        {
            await WithLocksAsync(disks, async () =>
            {
                await WriteAsync(disks, work with { Checkpoint = checkpoint }, status.Name, stop);
                await ReportAsync(node, disks, new(null, Succeeded: true));
                await PruneAsync(disks, reportsDamage: true, stop);
            }, stop);
        }
        return new(status.Name, written, failures, IsIdle: groups is [] && failures is []);
    }

    async Task WithLocksAsync(VolumeReply[] disks, Func<Task> act, CancellationToken stop)
    {
        List<FileStream> locks = [];
        try
        {
            locks.AddRange(disks.Select(disk => disk.Image).Distinct().Select(image => BackupDirectory.Lock(directory, image)));
            await act();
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

    async Task ReportSkippedAsync(NodeClient node, List<SkippedDisk> skipped)
    {
        foreach (var same in skipped.GroupBy(one => one.Reason, one => one.Top))
        {
            Report($"skipped ({same.Key}): {string.Join(", ", same.Select(top => top.Alias ?? top.Volume))}");
            await (same.Key == SkippedDisk.Excluded ? ReportAsync(node, same, new(null, false, Excluded: true)) : Task.CompletedTask);
        }
        // Report overdue disks from here, because their own host, which exports their metric, may be down.
        foreach (var (top, _, since) in skipped.Where(one => one.OverdueSince is not null))
        {
            context.Warn($"the last backup of '{top.Alias ?? top.Volume}' is dated {since:yyyy-MM-dd HH:mm} UTC. Check its host.");
            await ReportAsync(node, [top], new(null, Succeeded: false, since));
        }
    }

    async Task WriteAsync(VolumeReply[] disks, GuestWork.Backup work, string host, CancellationToken stop)
    {
        var (catalog, plans) = (CatalogOf(disks), new Dictionary<string, BackupPlan>());
        foreach (var disk in disks)
        {
            plans[disk.Volume] = await BackupPlan.ForAsync(disk, catalog, fullEvery, VerifiesChains, stop);
        }
        var bases = plans.Where(one => one.Value.Checkpoint is not null)
            .ToDictionary(one => one.Key, one => one.Value.Checkpoint!.Manifest.Id);
        using var folder = new BackupFolder(
            context, directory, work with { Guest = null, Disks = [.. plans.Keys], Bases = bases }, plans, host)
            { Writer = Writer, VerifiesChains = VerifiesChains };
        foreach (var file in await context.WithBarAsync("backup", progress => folder.FillAsync(url, null, progress, stop)))
        {
            written.Add(file);
            Report($"{file.Alias ?? file.Volume}: {(file.Since is null ? "full" : "incremental")} backup ({file.Reason}), "
                + $"{SizeText.Format(new FileInfo(file.File).Length)} in {file.File}");
            if (plans[file.Volume] is { IsDamaged: true, WhyFull: var problem })
            {
                FailDamaged(file.Alias ?? file.Volume, problem);
            }
        }
    }

    async Task PruneAsync(VolumeReply[] disks, bool reportsDamage, CancellationToken stop)
    {
        foreach (var volume in keep is null ? [] : disks)
        {
            var (catalog, disk) = (CatalogOf(disks), BackedUpDisk.Of(volume));
            var (deleted, damage) = await BackupPruning.RunAsync(catalog, catalog.DiskOf(volume), keep!.Value, stop);
            if (deleted is not [])
            {
                Report($"{disk}: pruned {string.Join(", ", deleted.Select(one => one.Manifest.Checkpoint).Reverse())}");
            }
            if (damage is not null && reportsDamage)
            {
                FailDamaged($"{disk}", damage);
            }
        }
    }

    BackupCatalog CatalogOf(VolumeReply[] disks) =>
        latest = new(directory, PlainFile.OpenImage, [.. disks.Select(disk => disk.Image)], latest);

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

    async Task ReportAsync(NodeClient node, IEnumerable<VolumeReply> disks, BackupReport report)
    {
        try
        {
            foreach (var some in disks.Select(BackedUpDisk.Of).Chunk(50).DefaultIfEmpty([]))
            {
                await node.ReportAsync(report with { Disks = some });
            }
        }
        catch (Refusal failed)
        {
            context.Warn($"the backup metric was not updated: {failed.Message}");
        }
    }

    void FailDamaged(string disk, string problem) => Fail($"some backups of '{disk}' cannot be restored", Refusal.Damaged(
        $"{problem}. 'spm backup verify {Shell.Word(directory)}' shows which; they do not count towards --keep."));

    void Fail(string what, Exception why) =>
        failures.Add(new Refusal((why as Refusal)?.Code ?? RefusalCode.Unavailable, $"{what}: {why.Message}"));
}
