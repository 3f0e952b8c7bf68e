namespace OvirtSpm.Workflows.Backups;

/// <param name="ReadBytes">The bytes read from the disk.</param>
/// <param name="Reason">Why an automatic backup is full or incremental.</param>
sealed record BackupReply(
    string Volume, string? Alias, string Checkpoint, string? Since, string File, long SizeBytes, long ReadBytes, string? Reason)
{
    /// <summary>Set if the command covers several domains.</summary>
    public string? DomainName { get; init; }

    /// <inheritdoc cref="BackupManifest.Quiesced"/>
    public bool? Quiesced { get; init; }

    public string? WhyNotQuiesced { get; init; }
}

sealed record SavedDisk(BackupDisk Disk, BackupManifest Manifest, BackupReply Reply);

/// <summary>A disk's content at one instant.</summary>
/// <param name="Id">The id of the backup, which is the task's id if QEMU has a checkpoint for it.</param>
/// <param name="Plan">Null for a manual backup.</param>
/// <param name="Base">The backup that an automatic increment is based on.</param>
sealed record DiskState(BackupDisk Disk, BackupExport Export, string Id, DateTimeOffset Taken, BackupPlan? Plan, StoredBackup? Base)
{
    /// <inheritdoc cref="BackupManifest.ContentVersion"/>
    public string? Version { get; init; }

    /// <summary>Null for a stopped disk.</summary>
    public GuestProgress? Guest { get; init; }
}

/// <summary>The folder of one checkpoint. Its files get their final names only once they are known to show one instant.</summary>
/// <param name="catalog">Any catalog of the directory.</param>
sealed class BackupFolder(WorkflowContext context, BackupRequest request, BackupCatalog catalog) : IDisposable
{
    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    const int NoSpaceLeft = 28;

    readonly GuestWork.Backup work = request.Work;
    readonly List<(ExportTarget Target, SavedDisk Saved)> staged = [];

    public string Location { get; } = Path.GetFullPath(Path.Combine(request.Directory, request.Work.Checkpoint));

    /// <param name="copy">Writes the backup to the given file.</param>
    public async Task StageAsync(DiskState state, Func<string, Task<WrittenBackup>> copy)
    {
        var file = FileOf(state.Export);
        var current = catalog.Reread([state.Export.Image]);
        var earlier = current.Of(current.DiskOf(state.Disk.Top));
        // A checkpoint must tell the disk from its copy in another pool, also if that has been renamed.
        var rival = earlier.Find(one => Path.GetFullPath(one.Folder) == Location && one.Manifest.Domain != state.Disk.Domain.Status.Domain);
        if (rival is not null || PlainFile.Exists(BackupManifest.PathOf(file)) || staged.Exists(one => one.Saved.Reply.File == file))
        {
            throw Refusal.Conflict($"the backup {rival?.File ?? file} already exists. Choose another checkpoint or directory.");
        }
        if (work.Since is not null)
        {
            await CheckBaseAsync(current, earlier, state.Export.Base);
        }
        ExportTarget? target = null;
        try
        {
            PlainFile.RefuseLink(Location);
            Directory.CreateDirectory(Location, Private);
            // A file without a manifest was left by a killed backup. One that appears later belongs to a concurrent backup, and stays.
            File.Delete(file);
            target = ExportTarget.At(file, replace: false);
            var written = await copy(target.Path);
            var manifest = ManifestOf(state, earlier, written.Sha256) with { FileBytes = new FileInfo(target.Path).Length };
            var reply = new BackupReply(state.Export.Volume, manifest.Alias, work.Checkpoint, manifest.Since, file, manifest.SizeBytes,
                written.ReadBytes, ReasonOf(state, manifest.Since))
            {
                Quiesced = manifest.Quiesced,
                WhyNotQuiesced = manifest.WhyNotQuiesced,
            };
            staged.Add((target, new SavedDisk(state.Disk, manifest, reply)));
            target = null;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw NotWritten(failed);
        }
        finally
        {
            target?.Dispose();
        }
    }

    /// <summary>Publishes the staged files of all disks, or none of them if an error occurs.</summary>
    public List<SavedDisk> Publish()
    {
        List<string> files = [];
        try
        {
            foreach (var (target, disk) in staged)
            {
                files.Add(target.Publish());
                disk.Manifest.Write(BackupManifest.PathOf(files[^1]));
                files.Add(BackupManifest.PathOf(files[^1]));
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            files.ForEach(File.Delete);
            throw NotWritten(failed);
        }
        var saved = staged.ConvertAll(one => one.Saved);
        Discard();
        catalog.NoteChange(Location);
        RequireListed(saved);
        return saved;
    }

    /// <summary>Deletes the files that were not published.</summary>
    public void Discard()
    {
        staged.ForEach(one => one.Target.Dispose());
        staged.Clear();
    }

    public void Dispose()
    {
        Discard();
        BackupPruning.RemoveIfEmpty(Location);
    }

    /// <remarks>Only a verified chain is used, because a damaged table could hide data that the increment must erase.</remarks>
    public async Task<LayeredDisk?> OpenBaseAsync(VolumeReply volume, string? id)
    {
        var current = catalog.Reread([volume.Image]);
        if (!request.VerifiesChains || current.All.Where(one => one.Manifest.Id == id).ToList() is not [var only])
        {
            return null;
        }
        if (only.Disk != current.DiskOf(volume) || current.ProblemOf(only) is not null)
        {
            return null;
        }
        return await BackupSet.TryOpenAsync(current.ChainOf(only).Select(link => link.File), PlainFile.OpenImage);
    }

    static string? ReasonOf(DiskState state, string? since)
    {
        if (state.Plan is null || since is null)
        {
            return state.Plan?.WhyFull;
        }
        if (state.Version is not null && state.Version == state.Base!.Manifest.ContentVersion)
        {
            return $"unchanged since '{since}'";
        }
        return state.Export.Context is null ? $"compared with '{since}'" : $"changes since '{since}'";
    }

    string FileOf(BackupExport disk)
    {
        var name = string.Concat((disk.Alias ?? "disk").Take(60).Select(c => char.IsLetterOrDigit(c) || c is '-' ? c : '_'));
        return Path.Combine(Location, $"{name}-{Guid.Parse(disk.Image).ToString()[..8]}.qcow2");
    }

    BackupManifest ManifestOf(DiskState state, List<StoredBackup> earlier, string sha256)
    {
        var (export, volume, status) = (state.Export, state.Disk.Top, state.Disk.Domain.Status);
        var since = export.Base is null ? null : work.Since ?? state.Base!.Manifest.Checkpoint;
        return new BackupManifest(
            BackupManifest.Current, state.Id, work.Checkpoint, export.Base, since, export.Image, export.Alias, export.SizeBytes,
            state.Taken, sha256)
        {
            Number = state.Plan?.Number,
            Host = request.IsAutomatic ? status.Name : null,
            After = [.. earlier.Take(BackupOrder.Recorded).Select(one => one.Manifest.Id)],
            Series = earlier is [var newest, ..] ? newest.Series : $"{Guid.NewGuid()}",
            Disk = volume.Disk,
            Volume = volume.Volume,
            Format = volume.Format,
            Snapshot = volume.Part is VolumePart.Snapshot or VolumePart.Retired or VolumePart.NamedParent ? true : null,
            Flat = volume.Flat,
            Domain = status.Domain,
            ContentVersion = state.Version,
            Quiesced = state.Guest?.Frozen,
            WhyNotQuiesced = state.Guest?.WhyNotFrozen,
        };
    }

    Refusal NotWritten(Exception failed)
    {
        var fix = failed.HResult == NoSpaceLeft ? "Free some space there, for example with 'spm backup prune'" : "Fix the cause";
        return Refusal.Unavailable($"no backup was written to {Location}: {failed.Message.TrimEnd('.')}. {fix}, then repeat the command.");
    }

    /// <summary>A backup has succeeded only if a restore can find it.</summary>
    void RequireListed(List<SavedDisk> saved)
    {
        var current = catalog.Reread(saved.ConvertAll(one => one.Manifest.Image));
        foreach (var (_, manifest, reply) in saved)
        {
            if (!current.WithId(manifest.Image, manifest.Id).Any(one => Path.GetFullPath(one.File) == reply.File))
            {
                throw Refusal.Damaged(
                    $"{reply.File} was written, but a restore would not find it. Check the backup storage, and repeat the backup.");
            }
        }
    }

    async Task CheckBaseAsync(BackupCatalog current, List<StoredBackup> earlier, string? id)
    {
        var found = earlier.Concat(current.All).FirstOrDefault(one => one.Manifest.Id == id);
        if (found is null || current.ChainOf(found)[0].Manifest.Base is not null)
        {
            // Only warn: the base may be stored elsewhere. It may also not exist, because a checkpoint outlives an interrupted backup.
            context.Warn($"{request.Directory} does not contain the backup that this increment is based on, '{work.Since}' with its "
                + "whole chain. It cannot be restored without that backup.");
            return;
        }
        var problem = request.VerifiesChains ? await current.VerifyAsync(found, context.Stop) : current.ProblemOf(found);
        if (problem is not null)
        {
            throw Refusal.Damaged($"an increment on '{work.Since}' could not be restored: {problem}. Omit --since for a full backup.");
        }
    }
}
