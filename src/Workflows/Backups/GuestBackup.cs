using OvirtSpm.DataPath.Disks;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Reads the definitions and firmware of a group's guests before its disks are copied, and writes their archives last.</summary>
sealed class GuestBackup(WorkflowContext context, BackupRequest request, IReadOnlyList<BackupDisk> disks)
{
    readonly List<(GuestArchive Archive, IReadOnlyList<string> Warnings)> captured = [];
    Refusal? failure;

    /// <summary>H13: call this at the instant that the disks' backups will show. A failure is reported after they are saved.</summary>
    public async Task CaptureAsync()
    {
        captured.Clear();
        failure = null;
        // A node on local storage has no definitions.
        var shared = disks.Where(disk => !LocalDomain.Is(disk.Domain.Status.Kind)).ToList();
        foreach (var unlisted in shared.Select(disk => disk.Domain.GuestFailure).OfType<Refusal>().Distinct())
        {
            NoteFailure(unlisted);
        }
        foreach (var guest in shared.SelectMany(disk => disk.Guests).DistinctBy(guest => guest.Uuid))
        {
            try
            {
                await CaptureAsync(guest, shared.FindAll(disk => disk.Guests.Any(one => one.Uuid == guest.Uuid)));
            }
            catch (Refusal failed)
            {
                NoteFailure(failed);
            }
        }
    }

    /// <summary>H14: call this only once all disks of the group are published.</summary>
    /// <exception cref="Refusal">An archive is missing. That is only a warning for a user who asked for certain disks.</exception>
    public void Write(string folder, BackupCatalog catalog, IReadOnlyList<SavedDisk> saved)
    {
        foreach (var (archive, warnings) in captured)
        {
            try
            {
                Write(archive, warnings, folder, catalog, saved);
            }
            catch (Exception failed) when (failed is Refusal or IOException or UnauthorizedAccessException)
            {
                failure ??= Refusal.Unavailable(failed.Message);
            }
        }
        if (failure is null)
        {
            return;
        }
        var problem = $"{folder} has the disks, but not their guest's definition: {failure.Message}";
        if (request.IsAutomatic || !request.NamesDisks)
        {
            throw Refusal.Unavailable(problem);
        }
        context.Warn(problem);
    }

    async Task CaptureAsync(GuestUserReply guest, List<BackupDisk> own)
    {
        await using var node = context.Connect(own[0].Url);
        await node.OnAsync(own[0].Domain.On);
        if (await node.StepAsync(new DefinitionStep.Export($"{guest.Uuid}")) is not { Data: { } data, Warnings: var warnings })
        {
            return;
        }
        var archive = GuestArchive.Read(data);
        var isRunning = own.Exists(disk => disk.IsWrittenHere || disk.WatchedAs is not null);
        if (!guest.IsRegistered && !isRunning && FirmwareFiles.Of(archive.Definition, "").Parts.Any())
        {
            archive = await new LastRun(context, guest, own).ArchiveAsync(node, archive);
        }
        captured.Add((archive, warnings ?? []));
    }

    static bool IsOf(BackupManifest backup, ImageReference disk)
    {
        if (backup.Snapshot == true || !disk.HasIdentity(backup.Image, backup.Disk))
        {
            return false;
        }
        return !disk.IsBranchWithoutId || backup.Alias == disk.Alias;
    }

    /// <summary>Chooses the backup of a disk that this run has not saved. A rename may have begun a second series.</summary>
    /// <param name="backups">In the order of the catalog.</param>
    /// <param name="alias">The disk's name in the definition, which may be outdated.</param>
    StoredBackup? NewestOf(List<StoredBackup> backups, string? alias, string folder)
    {
        // A copy of the disk in another pool has its id too.
        var domains = backups.Where(one => one.Disk.Alias == alias).Select(one => one.Manifest.Domain).ToHashSet();
        domains.UnionWith(context.Domains.All.Select(domain => domain.Local?.Options?.Uuid));
        bool IsCertain(StoredBackup one) =>
            one.Disk.Alias == alias || one.Manifest.Disk is not null && domains.Contains(one.Manifest.Domain);
        bool IsHere(StoredBackup one) => Path.GetFullPath(one.Folder) == folder;

        return backups.GroupBy(one => one.Disk).Select(series => series.MaxBy(IsHere)!)
            .MaxBy(one => (IsCertain(one), IsHere(one), one.Manifest.Taken));
    }

    /// <summary>Only the disks are saved on local storage, and for a user who is not an admin.</summary>
    void NoteFailure(Refusal failed)
    {
        if (failed.Code == RefusalCode.Denied)
        {
            context.Warn("the backup has no guest definitions, because only an admin can read them");
        }
        else if (failed.Code != RefusalCode.Unsupported)
        {
            failure ??= failed;
        }
    }

    void Write(GuestArchive archive, IReadOnlyList<string> warnings, string folder, BackupCatalog catalog, IReadOnlyList<SavedDisk> saved)
    {
        var definition = archive.Definition;
        if (!PortableXml.WritableReferences(definition).Any(disk => saved.Any(one => IsOf(one.Manifest, disk))))
        {
            return;
        }
        var poolDisks = definition.Disks.Select(ImageReference.Of).OfType<ImageReference>().ToList();
        // A branch that was restored has its former id as its image.
        catalog = catalog.Reread([.. poolDisks.SelectMany(disk => new[] { $"{disk.Image}", $"{disk.Id}" })]);
        bool IsNew(StoredBackup backup) => saved.Any(one => one.Reply.File == Path.GetFullPath(backup.File));

        // The catalog omits a manifest that it fails to read, and an older backup would then take its place.
        var backups = catalog.All.Concat(saved.Select(one => new StoredBackup(one.Reply.File, one.Manifest))).ToList();
        List<ArchivedDisk> entries = [];
        foreach (var disk in poolDisks)
        {
            var usable = backups.FindAll(one => IsOf(one.Manifest, disk) && (!disk.ReadOnly || catalog.ProblemOf(one) is null));
            var backup = usable.Find(IsNew) ?? NewestOf(usable, disk.Alias, folder);
            if (backup is { Manifest: var manifest })
            {
                entries.Add(new(disk.Target, manifest.Image, manifest.Id, manifest.Checkpoint, Path.GetFileName(backup.File)));
            }
            if (!request.NamesDisks && !disk.IsCdrom && (backup is null || !IsNew(backup)))
            {
                var cause = disk.ReadOnly ? "is read-only" : "was not saved in this run";
                var instead = backup is null ? "lacks it" : $"has it from checkpoint '{backup.Manifest.Checkpoint}'";
                // A read-only disk, such as a seed that many guests share, needs no new backup in every run.
                Action<string> report = disk.ReadOnly && backup is not null ? context.Note : context.Warn;
                report($"{disk.Target} of guest '{definition.Name}' {cause}, so the guest's backup {instead}");
            }
        }
        ArchiveFolder.Write(folder, archive with { Disks = entries });
        catalog.NoteChange(folder);
        foreach (var disk in ArchiveFolder.DisksOutside(definition))
        {
            context.Warn($"{disk.Target} of guest '{definition.Name}' ({disk.Layers[0].Path}) is not in a shared domain, so the guest's "
                + "backup lacks it");
        }
        if (archive.FirmwareWarning is { } fault)
        {
            context.Warn($"{fault}. Run 'spm guest register {Shell.Name(definition.Name)}' on the host with its newest state");
        }
        foreach (var warning in warnings)
        {
            context.Warn(warning);
        }
    }
}
