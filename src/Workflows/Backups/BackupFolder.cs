using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Backups;

/// <param name="ReadBytes">The bytes read from the disk.</param>
/// <param name="Reason">Why an automatic backup is full or incremental.</param>
sealed record BackupReply(
    string Volume, string? Alias, string Checkpoint, string? Since, string File, long SizeBytes, long ReadBytes, string? Reason);

/// <summary>
/// The directory of one checkpoint. Its files get their final names only after the node has confirmed that the backup is point-in-time
/// consistent.
/// </summary>
/// <param name="plans">The backup plans, by volume UUID; null for a manual backup.</param>
sealed class BackupFolder(
    WorkflowContext context, string directory, GuestWork.Backup work, Dictionary<string, BackupPlan>? plans = null, string? host = null)
    : IDisposable
{
    /// <summary>How long the node keeps a backup open after this command was killed.</summary>
    const int IdleSeconds = 30;

    const int NoSpaceLeft = 28;

    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    readonly string path = Create(Path.Combine(directory, work.Checkpoint));
    readonly DateTimeOffset taken = context.Clock.GetUtcNow();
    readonly List<ExportTarget> targets = [];
    readonly List<(ExportTarget Target, BackupManifest Manifest, BackupReply Reply)> written = [];
    string? domain;

    /// <summary>Whether the backups that <c>--since</c> refers to are compared with their checksums.</summary>
    public bool VerifiesChains { get; init; } = true;

    public BackupWriter Writer { get; init; } = new();

    public async Task<IReadOnlyList<BackupReply>> FillAsync(string url, string? on, IProgress<double> progress, CancellationToken stop)
    {
        await using var node = context.Connect(url);
        domain = (await node.StatusAsync()).Domain;
        var asked = work with { IdleSeconds = IdleSeconds, ReadsOnlyChanges = true };
        try
        {
            await RunningGuest.ChooseAsync(context, url, asked,
                live: running => CopyRunningAsync(node, running, progress, stop),
                stopped: _ => new FailoverWait([node], progress, stop) { Clock = context.Clock }.RunAsync(RestartAsync), on);
            Publish();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Unavailable(
                $"no backup was written to {path}: {failed.Message.TrimEnd('.')}. "
                + (failed.HResult == NoSpaceLeft ? "Free some space there, for example with 'spm backup prune'" : "Fix the cause")
                + ", then repeat the command.");
        }
        RequireListed();
        await GuestBackup.WriteAsync(context, node, path, written.ConvertAll(one => one.Manifest), isUnattended: plans is not null);
        return [.. written.Select(one => one.Reply)];

        async Task<int> RestartAsync()
        {
            targets.ForEach(target => target.Dispose());
            targets.Clear();
            written.Clear();
            await CopyStoppedAsync(node, url, progress, stop);
            return written.Count;
        }
    }

    public void Dispose()
    {
        targets.ForEach(target => target.Dispose());
        BackupPruning.RemoveIfEmpty(path);
    }

    static string Create(string folder)
    {
        PlainFile.RefuseLink(folder);
        return Directory.CreateDirectory(folder, Private).FullName;
    }

    /// <summary>A backup has succeeded only if a restore can find it.</summary>
    void RequireListed()
    {
        var catalog = new BackupCatalog(directory, PlainFile.OpenImage, written.ConvertAll(one => one.Manifest.Image));
        foreach (var (_, manifest, reply) in written)
        {
            if (!catalog.All.Any(one => one.Manifest.Id == manifest.Id && Path.GetFullPath(one.File) == reply.File))
            {
                throw Refusal.Damaged(
                    $"{reply.File} was written, but a restore would not find it. Check the backup storage, and repeat the backup.");
            }
        }
    }

    /// <summary>Publishes the files of all disks, or none of them if an error occurs.</summary>
    void Publish()
    {
        List<string> files = [];
        try
        {
            foreach (var (target, manifest, _) in written)
            {
                files.Add(target.Publish());
                manifest.Write(BackupManifest.PathOf(files[^1]));
                files.Add(BackupManifest.PathOf(files[^1]));
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            files.ForEach(File.Delete);
            throw;
        }
    }

    async Task<int> CopyRunningAsync(NodeClient node, RunningGuest running, IProgress<double> progress, CancellationToken stop)
    {
        var task = await running.FollowAsync(progress, stop, isEnough: now => now.Guest?.Exports is not null);
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(stop);
        // Polling the task keeps it from reaching its idle timeout.
        var following = running.FollowAsync(null, giveUp.Token);
        try
        {
            foreach (var export in task.Guest!.Exports!)
            {
                var volume = await node.AskAsync(new GetVolumeRequest(export.Volume));
                await AddAsync(volume, export, task.Task, plans?[export.Volume].Checkpoint, file => File.Exists(export.Socket)
                    ? BackupCopy.WriteAsync(export, () => OpenBaseAsync(volume, export.Base), Writer, file, progress, stop)
                    : throw Refusal.Conflict($"{export.Socket} does not exist on this host. "
                        + $"Run the backup as root on the host of guest '{task.Guest.Name}'."), stop);
            }
            await running.Node.FinishBackupAsync(task.Task);
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            await giveUp.CancelAsync();
            await Task.WhenAny(following);
            // If the node aborted the backup first, report its error instead: it has the cause.
            if (!following.IsFaulted)
            {
                throw;
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAny(following);
            throw;
        }
        await following;
        return written.Count;
    }

    async Task CopyStoppedAsync(NodeClient node, string url, IProgress<double> progress, CancellationToken stop)
    {
        foreach (var disk in work.Disks!)
        {
            var volume = await node.AskAsync(new GetVolumeRequest(disk));
            if (work.Since is not null)
            {
                throw Refusal.Conflict($"only the QEMU of a watched guest tracks the changes to '{disk}'. Omit --since for a full backup.");
            }
            var download = await node.BeginDownloadAsync(volume.Volume, new RequestIds(0, Guid.NewGuid()).Next());
            await using var content = new RemoteDisk(context.Connect(url), download, $"disk '{volume.Alias ?? disk}'");
            var chain = plans?[volume.Volume].Chain ?? [];
            var last = chain is [.., var newest] ? newest : null;
            var isUnchanged = download.Version is not null && download.Version == last?.Manifest.ContentVersion;
            using var former = last is null ? null : await LayeredDisk.OpenAsync(chain.Select(link => link.File), PlainFile.OpenImage);
            var source = new BackupSource(
                content.SizeBytes, isUnchanged ? [new DiskRun(0, content.SizeBytes, false, Same: true)] : await content.RunsAsync(stop),
                piece => content.ReadAsync(piece, stop), IsIncrement: last is not null, former, Compares: last is not null);
            await AddAsync(
                volume, new BackupExport(volume.Volume, volume.Image, volume.Alias, content.SizeBytes, "", null, last?.Manifest.Id),
                $"{Guid.NewGuid()}", last, file => Writer.WriteAsync(source, file, progress, stop), stop, download.Version);
        }
        if (plans is null)
        {
            context.Note("this backup was taken without a guest's QEMU, so later backups cannot refer to it with --since.");
        }
    }

    /// <remarks>Only a verified chain is used, because a damaged table could hide data that the increment must erase.</remarks>
    async Task<LayeredDisk?> OpenBaseAsync(VolumeReply volume, string? id)
    {
        var catalog = new BackupCatalog(directory, PlainFile.OpenImage, [volume.Image]);
        return VerifiesChains && catalog.All.Where(one => one.Manifest.Id == id).ToList() is [var only]
            && only.Disk == catalog.DiskOf(volume) && catalog.ProblemOf(only) is null
            ? await BackupSet.TryOpenAsync(catalog.ChainOf(only).Select(link => link.File), PlainFile.OpenImage) : null;
    }

    async Task CheckBaseAsync(BackupCatalog catalog, List<StoredBackup> earlier, string? id, CancellationToken stop)
    {
        if (earlier.Concat(catalog.All).FirstOrDefault(one => one.Manifest.Id == id) is not { } found
            || catalog.ChainOf(found)[0].Manifest.Base is not null)
        {
            // Only warn: the base may be stored elsewhere. It may also not exist, because a checkpoint outlives an interrupted backup.
            context.Warn($"{directory} does not contain the backup that this increment "
                + $"is based on, '{work.Since}' with its whole chain. It cannot be restored without that backup.");
        }
        else if ((VerifiesChains ? await catalog.VerifyAsync(found, stop) : catalog.ProblemOf(found)) is { } problem)
        {
            throw Refusal.Damaged($"an increment on '{work.Since}' could not be restored: {problem}. Omit --since for a full backup.");
        }
    }

    /// <param name="planned">The base of an automatic incremental backup.</param>
    /// <param name="copy">Writes the backup file.</param>
    async Task AddAsync(
        VolumeReply volume, BackupExport disk, string id, StoredBackup? planned, Func<string, Task<WrittenBackup>> copy,
        CancellationToken stop, string? version = null)
    {
        var name = string.Concat((disk.Alias ?? "disk").Take(60).Select(c => char.IsLetterOrDigit(c) || c is '-' ? c : '_'));
        var image = Guid.Parse(disk.Image).ToString()[..8];
        var file = Path.Combine(path, $"{name}-{image}.qcow2");
        if (File.Exists(BackupManifest.PathOf(file)) || written.Exists(one => one.Reply.File == file))
        {
            throw Refusal.Conflict($"the backup {file} already exists. Choose another checkpoint or directory.");
        }
        var catalog = new BackupCatalog(directory, PlainFile.OpenImage, [disk.Image]);
        var earlier = catalog.Of(catalog.DiskOf(volume));
        await (work.Since is null ? Task.CompletedTask : CheckBaseAsync(catalog, earlier, disk.Base, stop));
        // Another host with the same checkpoint name may have removed the empty folder.
        Create(path);
        // A file without a manifest was left by a killed backup. One that appears later belongs to a concurrent backup, and stays.
        File.Delete(file);
        targets.Add(ExportTarget.At(file, replace: false));
        var (read, hash) = await copy(targets[^1].Path);
        var (plan, since) = (plans?[disk.Volume], disk.Base is null ? null : work.Since ?? planned!.Manifest.Checkpoint);
        var reason = plan is null || since is null ? plan?.WhyFull
            : version is not null && version == planned!.Manifest.ContentVersion ? $"unchanged since '{since}'"
            : disk.Context is null ? $"compared with '{since}'" : $"changes since '{since}'";
        written.Add((
            targets[^1],
            new BackupManifest(
                BackupManifest.Current, id, work.Checkpoint, disk.Base, since, disk.Image, disk.Alias, disk.SizeBytes, taken, hash)
            {
                Number = plan?.Number, Host = host, FileBytes = new FileInfo(targets[^1].Path).Length,
                After = [.. earlier.Take(BackupOrder.Recorded).Select(one => one.Manifest.Id)],
                Series = earlier is [var newest, ..] ? newest.Series : $"{Guid.NewGuid()}", Volume = volume.Volume,
                Format = volume.Format, Flat = volume.Flat, Domain = domain, ContentVersion = version, Disk = volume.Disk,
            },
            new BackupReply(disk.Volume, disk.Alias, work.Checkpoint, since, file, disk.SizeBytes, read, reason)));
    }
}
