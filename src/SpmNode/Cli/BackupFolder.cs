using OvirtSpm.Formats.Foreign;
using OvirtSpm.Guests.Backups;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.SpmNode.Cli;

/// <param name="ReadBytes">Of the disk.</param>
sealed record BackupReply(string Volume, string? Alias, string Checkpoint, string? Since, string File, long SizeBytes, long ReadBytes);

/// <summary>The directory of one checkpoint. Its files get their names when the node has confirmed that they hold one moment.</summary>
sealed class BackupFolder(string directory, GuestWork.Backup work) : IDisposable
{
    /// <summary>So long a backup outlives a command that was killed.</summary>
    const int IdleSeconds = 30;

    readonly string path = Directory.CreateDirectory(Path.Combine(directory, work.Checkpoint), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute).FullName;
    readonly DateTimeOffset taken = DateTimeOffset.UtcNow;
    readonly List<ExportTarget> targets = [];
    readonly List<(ExportTarget Target, BackupManifest Manifest, BackupReply Reply)> written = [];

    public async Task<IReadOnlyList<BackupReply>> FillAsync(string url, string? on, IProgress<double> progress, CancellationToken stop)
    {
        await using var running = await RunningGuest.TryBeginAsync(url, work with { IdleSeconds = IdleSeconds }, on);
        try
        {
            await (running is null ? CopyStoppedAsync(url, progress, stop) : CopyRunningAsync(running, progress, stop));
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable(
                $"no backup was written to {path}: {failed.Message.TrimEnd('.')}. Fix the cause, then repeat the command.");
        }
        foreach (var (target, manifest, _) in written)
        {
            manifest.Write(BackupManifest.PathOf(target.Publish()));
        }
        return [.. written.Select(one => one.Reply)];
    }

    public void Dispose()
    {
        targets.ForEach(target => target.Dispose());
        if (!Directory.EnumerateFileSystemEntries(path).Any())
        {
            Directory.Delete(path);
        }
    }

    async Task CopyRunningAsync(RunningGuest running, IProgress<double> progress, CancellationToken stop)
    {
        var task = await running.FollowAsync(now => now.Guest?.Exports is not null, progress, stop);
        using var giveUp = CancellationTokenSource.CreateLinkedTokenSource(stop);
        // Being asked for keeps it alive.
        var following = running.FollowAsync(_ => false, null, giveUp.Token);
        try
        {
            foreach (var export in task.Guest!.Exports!)
            {
                await AddAsync(export, task.Task, file => File.Exists(export.Socket) ? BackupCopy.WriteAsync(export, file, progress, stop)
                    : throw Refusal.Conflict($"{export.Socket} does not exist on this host. "
                        + $"Run the backup as root on the host of guest '{task.Guest.Name}'."), stop);
            }
            await running.Node.FinishBackupAsync(task.Task);
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            await giveUp.CancelAsync();
            await Task.WhenAny(following);
            // Where the node gave it up first, it knows why.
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
    }

    async Task CopyStoppedAsync(string url, IProgress<double> progress, CancellationToken stop)
    {
        await using var node = TokenClient.OfUser(url);
        await using var transfer = CommandPorts.OpenRemoteTransfer(url);
        foreach (var disk in work.Disks!)
        {
            var volume = await node.AskAsync(new GetVolumeRequest(disk));
            if (work.Since is not null)
            {
                throw Refusal.Conflict($"only the QEMU of a watched guest tracks the changes to '{disk}'. Omit --since for a full backup.");
            }
            await AddAsync(new BackupExport(volume.Volume, volume.Image, volume.Alias, volume.VirtualSizeBytes, "", null, null), $"{Guid.NewGuid()}", async file =>
            {
                await transfer.ExportAsync(volume.Volume, file, DiskFormat.Qcow2, progress, stop);
                return new FileInfo(file).Length;
            }, stop);
        }
        await Console.Error.WriteLineAsync(
            "spm: this backup was taken without a guest's QEMU, so later backups cannot refer to it with --since.");
    }

    /// <param name="copy">Makes the file, and says how much it read.</param>
    async Task AddAsync(BackupExport disk, string id, Func<string, Task<long>> copy, CancellationToken stop)
    {
        var name = string.Concat((disk.Alias ?? "disk").Take(60).Select(c => char.IsLetterOrDigit(c) || c is '-' ? c : '_'));
        var image = Guid.Parse(disk.Image).ToString()[..8];
        var file = Path.Combine(path, $"{name}-{image}.qcow2");
        if (File.Exists(BackupManifest.PathOf(file)) || written.Exists(one => one.Reply.File == file))
        {
            throw Refusal.Conflict($"the backup {file} already exists. Choose another checkpoint or directory.");
        }
        var before = Path.Combine(directory, work.Since ?? "");
        if (disk.Base is not null && !(Directory.Exists(before)
            && BackupManifest.FilesIn(before, $"*-{image}.json").Any(manifest => BackupManifest.Read(manifest).Id == disk.Base)))
        {
            // Backups may be taken elsewhere. But a checkpoint also outlives a backup that was cut short.
            await Console.Error.WriteLineAsync(PlainText.Line($"spm: warning: {before} does not contain the backup that this increment is "
                + "based on. It cannot be restored without that backup."));
        }
        targets.Add(ExportTarget.At(file, replace: true));
        var read = await copy(targets[^1].Path);
        written.Add((
            targets[^1],
            new BackupManifest(BackupManifest.Current, id, work.Checkpoint, disk.Base, work.Since, disk.Image, disk.Alias, disk.SizeBytes, taken, await BackupManifest.HashAsync(targets[^1].Path, stop)),
            new BackupReply(disk.Volume, disk.Alias, work.Checkpoint, work.Since, file, disk.SizeBytes, read)));
    }
}
