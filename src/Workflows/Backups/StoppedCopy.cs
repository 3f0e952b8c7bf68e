namespace OvirtSpm.Workflows.Backups;

/// <summary>H13: holds all disks of a stopped guest before it copies any, so that the guest cannot start in between.</summary>
/// <param name="plans">The plans of an automatic backup, by volume UUID.</param>
sealed class StoppedCopy(WorkflowContext context, BackupRequest request, BackupFolder folder, Dictionary<string, BackupPlan> plans)
{
    readonly List<(BackupDisk Disk, Refusal Cause)> failures = [];

    /// <summary>The last download of each volume.</summary>
    readonly Dictionary<string, string> downloads = [];

    /// <summary>If false, the other disks are saved when one fails.</summary>
    public bool IsIndivisible { get; init; }

    /// <summary>Runs while all disks are held.</summary>
    public Func<Task>? WhenHeld { get; init; }

    /// <returns>The disks that were not staged.</returns>
    public async Task<List<(BackupDisk Disk, Refusal Cause)>> StageAsync(List<BackupDisk> disks, IProgress<double> progress)
    {
        List<NodeClient> nodes = [.. disks.Select(disk => disk.Url).Distinct().Select(url => context.Connect(url))];
        try
        {
            // A failover releases the disks, so all of them are copied again.
            await new FailoverWait(nodes, progress, context.Stop) { Clock = context.Clock }.RunAsync(() => AttemptAsync(disks, progress));
        }
        catch (Refusal) when (failures is not [] && !context.Stop.IsCancellationRequested)
        {
            // The last attempt has staged the other disks.
        }
        finally
        {
            nodes.ForEach(node => node.Dispose());
        }
        return failures;
    }

    /// <summary>Stages the snapshots that a running guest's local disks got during its pause.</summary>
    /// <inheritdoc cref="StageAsync"/>
    public async Task<List<(BackupDisk Disk, Refusal Cause)>> StageHeldAsync(
        LocalSnapshots snapshots, DateTimeOffset taken, GuestProgress guest, IProgress<double> progress)
    {
        foreach (var (disk, opening) in snapshots.All)
        {
            await GuardAsync(disk, async () => await CopyAsync(disk, await opening, taken, progress, guest));
        }
        return failures;
    }

    async Task<bool> AttemptAsync(List<BackupDisk> disks, IProgress<double> progress)
    {
        folder.Discard();
        failures.Clear();
        Queue<(BackupDisk Disk, HeldDisk Held)> waiting = [];
        try
        {
            // The download of a local disk keeps no guest from starting.
            foreach (var disk in disks.OrderBy(disk => disk.IsLocal))
            {
                await GuardAsync(disk, async () => waiting.Enqueue((disk, await HoldAsync(disk))));
            }
            var taken = context.Clock.GetUtcNow();
            if (WhenHeld is not null)
            {
                await WhenHeld();
            }
            while (waiting.TryDequeue(out var next))
            {
                await using var held = next.Held;
                await GuardAsync(next.Disk, () => CopyAsync(next.Disk, held, taken, progress));
            }
        }
        finally
        {
            foreach (var (_, held) in waiting)
            {
                await held.DisposeAsync();
            }
        }
        return failures is [var first, ..] ? throw first.Cause : true;
    }

    async Task<HeldDisk> HoldAsync(BackupDisk disk)
    {
        var held = await HeldDisk.OpenAsync(context, disk, downloads.GetValueOrDefault(disk.Top.Volume));
        downloads[disk.Top.Volume] = held.Transfer;
        return held;
    }

    async Task GuardAsync(BackupDisk disk, Func<Task> act)
    {
        try
        {
            await act();
        }
        catch (Refusal failed) when (!IsIndivisible && !context.Stop.IsCancellationRequested)
        {
            failures.Add((disk, failed));
        }
    }

    async Task CopyAsync(BackupDisk disk, HeldDisk held, DateTimeOffset taken, IProgress<double> progress, GuestProgress? guest = null)
    {
        var (content, volume, stop) = (held.Content, disk.Top, context.Stop);
        var plan = plans.GetValueOrDefault(volume.Volume);
        var chain = plan?.Chain ?? [];
        var last = chain is [.., var newest] ? newest : null;
        IReadOnlyList<DiskRun> runs;
        if (held.Version is not null && held.Version == last?.Manifest.ContentVersion)
        {
            // No other read would show that the disk was still held together with the others.
            await held.ConfirmAsync(stop);
            runs = [new DiskRun(0, content.SizeBytes, Zero: false, Same: true)];
        }
        else
        {
            runs = await content.RunsAsync(stop);
        }
        var export = new BackupExport(volume.Volume, volume.Image, volume.Alias, content.SizeBytes, "", null, last?.Manifest.Id);
        var state = new DiskState(disk, export, $"{Guid.NewGuid()}", taken, plan, last) { Version = held.Version, Guest = guest };
        await folder.StageAsync(state, async file =>
        {
            using var former = last is null ? null : await LayeredDisk.OpenAsync(chain.Select(link => link.File), PlainFile.OpenImage);
            var source = new BackupSource(
                content.SizeBytes, runs, piece => content.ReadAsync(piece, stop), IsIncrement: last is not null, former,
                Compares: last is not null, content.Buffers);
            return await request.Writer.WriteAsync(source, file, progress, stop);
        });
    }
}
