using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Workflows.Backups;

sealed record BackupListEntry(
    string Disk, string Image, string Checkpoint, string? Since, DateTimeOffset Taken, long SizeBytes, string File, long FileBytes,
    string? Problem);

/// <summary>A guest's archive. If it is damaged, only its file's name is known.</summary>
/// <param name="Disks">The targets of the disks that have a backup.</param>
/// <param name="Warnings">What the archive lacks, and what its definition names on a host.</param>
sealed record ArchiveListEntry(
    string Guest, Guid? Uuid, string Checkpoint, DateTimeOffset? Taken, IReadOnlyList<string> Disks, string File, string? Problem,
    IReadOnlyList<string> Warnings)
{
    /// <summary>The targets of the writable disks that have no backup.</summary>
    public IReadOnlyList<string> Missing { get; init; } = [];

    /// <summary>Those of the warnings that report the damaged backup of a read-only disk.</summary>
    internal List<string> Losses { get; init; } = [];

    /// <inheritdoc cref="GuestArchive.FirmwareFault"/>
    public string? FirmwareFault { get; init; }
}

/// <summary>Lists, verifies and prunes a backup directory. This needs no node.</summary>
sealed class BackupInspection(WorkflowContext context, BackupCatalog catalog)
{
    /// <param name="readsData">Compares the backups with their checksums.</param>
    public static async Task<ArchiveListEntry> InspectAsync(BackupCatalog catalog, string file, bool readsData, CancellationToken stop)
    {
        GuestArchive archive;
        try
        {
            archive = ArchiveFolder.Read(catalog.RootOf(file), file);
            DefinitionGate.RequireRestorable(archive);
        }
        catch (Refusal damaged)
        {
            return new(ArchiveFolder.NameOf(file), null, ArchiveFolder.CheckpointOf(file), null, [], file, damaged.Message, []);
        }
        var definition = archive.Definition;
        var stored = new StoredArchive(file, definition.Name, definition.Uuid, archive.Disks);
        var (usable, losses) = await ArchiveFolder.WithoutLostReadOnlyDisksAsync(stored, definition, catalog, readsData, stop);
        var problem = await ArchiveFolder.DiskProblemAsync(usable, catalog, readsData, stop);
        var targets = archive.Disks.Select(disk => disk.Target).ToList();
        var unsaved = PortableXml.WritableDisks(definition).Concat(ArchiveFolder.DisksOutside(definition))
            .Select(disk => disk.Target).Except(targets).ToList();
        return new(stored.Name, stored.Uuid, stored.Checkpoint, stored.TakenIn(catalog), targets, file, problem,
        [
            .. unsaved.Select(target => $"{target} of guest '{stored.Name}' is not in the backup"), .. losses,
            .. DoubtfulBackup.In(usable, definition, catalog).Select(doubtful => doubtful.Warning),
            .. new[] { usable.AgeWarning(catalog), archive.FirmwareWarning }.OfType<string>(),
            .. FirmwareFiles.Unlocated(definition), .. HostReferences.Of(definition),
        ]) { Missing = unsaved, Losses = losses, FirmwareFault = archive.FirmwareFault };
    }

    /// <summary>The backups by disk, the oldest first.</summary>
    public async Task<List<BackupListEntry>> DisksAsync(bool readsData)
    {
        List<BackupListEntry> entries = [];
        foreach (var backup in catalog.All.Reverse().OrderBy(one => ($"{one.Disk}", one.Disk.Image)))
        {
            var problem = readsData ? await catalog.VerifyAsync(backup, context.Stop) : catalog.ProblemOf(backup);
            entries.Add(EntryOf(backup, problem));
        }
        return entries;
    }

    /// <summary>The archives by guest, the oldest first.</summary>
    public async Task<List<ArchiveListEntry>> GuestsAsync(bool readsData)
    {
        List<ArchiveListEntry> entries = [];
        foreach (var file in catalog.ArchiveFiles)
        {
            entries.Add(await InspectAsync(catalog, file, readsData, context.Stop));
        }
        return [.. entries.OrderBy(one => one.Guest, StringComparer.Ordinal).ThenBy(one => one.Uuid).ThenBy(one => one.Taken)];
    }

    /// <summary>Completes a verification with the guests' archives and the unreadable manifests, and reports their problems.</summary>
    /// <param name="disks">The result of <see cref="DisksAsync"/>.</param>
    /// <exception cref="Refusal">A backup cannot be restored, or there is none.</exception>
    public async Task RequireRestorableAsync(List<BackupListEntry> disks)
    {
        var archives = await GuestsAsync(readsData: true);
        foreach (var warning in archives.SelectMany(one => one.Warnings).Distinct())
        {
            context.Warn(warning);
        }
        var ofGuests = archives.Where(one => one.Problem is not null)
            .Select(one => one.Uuid is null ? one.Problem! : $"{one.File}: {one.Problem}");
        var newest = catalog.All.MaxBy(one => one.Manifest.Taken)?.Manifest;
        var harmless = catalog.BrokenLinks.FindAll(link => newest is not null && !link.MayHideNewerThan(newest, catalog));
        harmless.ForEach(link => context.Warn(link.Description));
        var unreadable = catalog.Unreadable.ExceptBy(harmless.Select(link => link.Location), one => one.Key);
        List<string> problems = [.. unreadable.Select(one => one.Value), .. ofGuests];
        problems.ForEach(context.Note);
        if (disks.Count(one => one.Problem is not null) + problems.Count is > 0 and var broken)
        {
            throw Refusal.Damaged($"{broken} of the backups cannot be restored. If a file could not be read, check its storage and "
                + "verify again. Replace missing or changed files from a copy, "
                + "or delete those backups and run 'spm backup create --auto'.");
        }
        if (disks is [])
        {
            throw Refusal.NotFound($"{catalog.Location} contains no backups. Check that it is mounted and readable.");
        }
    }

    /// <param name="name">The only disk to prune; null for all.</param>
    /// <returns>The deleted backups, and a failure for each disk that could not be pruned or has damaged backups.</returns>
    public async Task<(List<BackupListEntry> Pruned, List<Refusal> Failures)> PruneAsync(string? name, int keep, bool isDryRun)
    {
        var disks = catalog.Named(name).Select(backup => backup.Disk).Distinct().ToList();
        if (disks is [])
        {
            var which = name is null ? "" : $" of '{name}'";
            throw Refusal.NotFound($"{catalog.Location} contains no backups{which}. Check that it is mounted, and see 'spm backup list'.");
        }
        List<BackupListEntry> pruned = [];
        List<Refusal> failures = [];
        foreach (var disk in disks)
        {
            try
            {
                await PruneAsync(disk, keep, isDryRun, pruned);
            }
            catch (Refusal failed)
            {
                failures.Add(new Refusal(failed.Code, $"'{disk}': {failed.Message}"));
            }
        }
        return (pruned, failures);
    }

    static BackupListEntry EntryOf(StoredBackup backup, string? problem)
    {
        var (file, manifest) = backup;
        var fileBytes = new FileInfo(RealPath.Of(file) ?? file) is { Exists: true, LinkTarget: null } stored ? stored.Length : 0;
        return new(
            $"{backup.Disk}", manifest.Image, manifest.Checkpoint, manifest.Since, manifest.Taken, manifest.SizeBytes, file, fileBytes,
            problem);
    }

    async Task PruneAsync(BackedUpDisk disk, int keep, bool isDryRun, List<BackupListEntry> pruned)
    {
        using var locked = isDryRun ? null : BackupDirectory.Lock(catalog.Location, disk.Image);
        var current = catalog.Reread([disk.Image]);
        var entries = current.SeriesOf(disk).ToDictionary(one => one.File, one => EntryOf(one, null));
        var (deleted, damage) = await new BackupPruning(context, keep, isDryRun).RunAsync(current, disk);
        pruned.AddRange(deleted.Select(one => entries[one.File]).Reverse());
        if (damage is not null)
        {
            throw Refusal.Damaged($"{damage}. Damaged backups do not count towards --keep; "
                + $"'spm backup verify {Shell.Word(catalog.Location)}' lists them.");
        }
    }
}
