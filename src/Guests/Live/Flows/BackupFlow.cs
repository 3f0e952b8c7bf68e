namespace OvirtSpm.Guests.Live.Flows;

/// <summary>
/// Exports a point-in-time view of a guest's disks on QEMU's NBD server. Before the guest overwrites a block, QEMU copies it to a scratch
/// volume.
/// </summary>
sealed class BackupFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    const string Changed = "changed";

    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50), LongestPause = TimeSpan.FromSeconds(3);

    ReserveWatch Reserve => field ??= new(Host.Volumes.SpaceAsync, Host.Clock);

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var backup = (GuestWork.Backup)asked;
        var quiesce = Quiescence.Checked(backup.Quiesce);
        var checkpoint = new Checkpoint(SnapshotList.Checked(backup.Checkpoint, "checkpoint"), Work.Id, Host.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        var bases = disks.Select(disk => BaseOf(disk, backup.Since?.Trim(), backup.Bases?.GetValueOrDefault(disk.Top.Name))).ToList();
        await RequireRoomAsync("the backup was not started");
        var socket = backup.Socket ?? await StartServerAsync(guest);
        var layers = disks.Select(disk => new NewLayer(disk.Top.Uuid, Guid.NewGuid(), disk.Image.SizeBytes)).ToList();
        await Host.AskSpmAsync(Work, new LiveStep.Scratch(layers));

        foreach (var (number, disk) in disks.Index())
        {
            await Checkpoints.RemoveBrokenAsync(guest.Orders, disk.Image);
            // libvirt does not know the scratch volume, so it gives QEMU no access to a block device for it.
            var route = guest.LibvirtDomain is null ? DataRoute.Default : DataRoute.Socket;
            var scratch = guest.Admit(await Host.Volumes.OpenAsync(layers[number].Volume, route), isKnown: false);
            await guest.Orders.RunAsync("blockdev-add", QemuDisk.Node(scratch, NameOf(number), disk.Image.Node));
        }
        guest.Watch.PollNow();
        var actions = disks.SelectMany((disk, number) => Actions(disk, NameOf(number), checkpoint, bases[number]));
        await Quiescence.RunAsync(Host, Work, await guest.ControlAsync(), quiesce, () => guest.Orders.TransactAsync(actions));
        foreach (var (number, disk) in disks.Index())
        {
            await guest.Orders.RunAsync("block-export-add", new { Type = "nbd", Id = NameOf(number), NodeName = NameOf(number), disk.Top.Name, Bitmaps = bases[number] is null ? null : new[] { Changed } });
        }
        Work.Status = Work.Status with
        {
            Exports = [.. disks.Zip(bases, (disk, since) => new BackupExport(
                disk.Top.Name, $"{disk.Top.Slot!.Image}", disk.Top.Alias, disk.Image.SizeBytes, socket, since is null ? null : $"qemu:dirty-bitmap:{Changed}", since?.Task))],
        };
        await AwaitReaderAsync(guest, disks.Count, backup.IdleSeconds);
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        // Remove the exports first: without its job, an export would expose the guest's new writes.
        await RemoveAllAsync(async () => (await guest.GraphAsync()).Exports, id => guest.Orders.TryAsync("block-export-del", new { Id = id, Mode = "hard" }));
        await RemoveAllAsync(async () => (await guest.Orders.JobsAsync()).Select(job => job.Id), id => guest.Orders.TryAsync("job-cancel", new { Id = id }));
        var graph = await guest.GraphAsync();
        if (Work.Note.HasStarted && graph.Exports.Count == 0)
        {
            await guest.Orders.TryAsync("nbd-server-stop");
        }
        await guest.DropAsync(image => IsOurs(image.Node));
        foreach (var scratch in pool.Marked)
        {
            await Host.Volumes.CloseAsync(scratch.Uuid);
        }
        foreach (var image in graph.Images.Where(image => image.Bitmaps.Any(bitmap => Checkpoint.Of(bitmap)?.Task == Work.Id)))
        {
            var all = image.Bitmaps.Select(Checkpoint.Of).OfType<Checkpoint>().ToLookup(one => one.Task == Work.Id);
            // The new checkpoint replaces an older one of its name, such as last week's 'monday'.
            var kept = all[false].Where(one => one.Name != all[true].First().Name).OrderByDescending(one => one.UnixMilliseconds);
            var gone = Work.Note.IsDone ? all[false].Except(kept.Take(Checkpoints.Kept - 1)) : all[true];
            await Checkpoints.RemoveAsync(guest.Orders, image, bitmap => gone.Contains(Checkpoint.Of(bitmap)));
        }
    }

    /// <returns>Null for a full backup.</returns>
    static Checkpoint? BaseOf(LiveDisk disk, string? since, string? task)
    {
        var whole = disk.Image.Bitmaps.Where(bitmap => bitmap.IsComplete).Select(Checkpoint.Of).OfType<Checkpoint>()
            .OrderBy(one => one.UnixMilliseconds).ToList();
        var called = disk.Top.Alias ?? disk.Top.Name;
        return since is null ? whole.Find(one => one.Task == task) : whole.FindLast(one => one.Name == since) ?? throw Refusal.NotFound(
            $"checkpoint '{since}' of disk '{called}' was lost or never existed. Create a full backup: omit --since. "
            + (whole.Count > 0 ? $"The disk has {string.Join(", ", whole.Select(one => $"'{one.Name}'"))}."
                : "Checkpoints are lost when QEMU is killed, and by a snapshot or revert while no guest is running."));
    }

    static IEnumerable<QmpAction> Actions(LiveDisk disk, string scratch, Checkpoint checkpoint, Checkpoint? since)
    {
        // Start the job first: that holds the guest's writes until the end of the transaction.
        yield return new("blockdev-backup", new { JobId = scratch, Device = disk.Image.Node, Target = scratch, Sync = "none" });
        yield return new("block-dirty-bitmap-add", new { disk.Image.Node, Name = checkpoint.Bitmap, Persistent = disk.Image.KeepsBitmaps });
        if (since is null)
        {
            yield break;
        }
        yield return new("block-dirty-bitmap-add", new { Node = scratch, Name = Changed, Disabled = true });
        yield return Checkpoints.Merge(disk.Image, since.Bitmap, scratch, Changed);
    }

    /// <returns>The server's socket, in a directory where QEMU is known to be able to create one.</returns>
    async Task<string> StartServerAsync(LiveGuest guest)
    {
        var socket = (guest.LibvirtDomain is { } domain ? $"/var/lib/libvirt/qemu/{domain}.spm" : guest.Asked.Qmp) + ".nbd";
        if (new FileInfo(socket) is { Exists: true, Length: > 0 })
        {
            // QEMU would delete the file. A stale socket from a killed QEMU has length 0, and may be replaced.
            throw Refusal.Conflict($"{socket} is a file, and the backup's socket would replace it. Move it elsewhere.");
        }
        Work.Save(Work.Note with { HasStarted = true });
        try
        {
            await guest.Orders.RunAsync("nbd-server-start", new { Addr = new { Type = "unix", Data = new { Path = socket } } });
            return socket;
        }
        catch (QmpCommandException refused)
        {
            Work.SaveBestEffort(Work.Note with { HasStarted = false });
            throw Refusal.Conflict(
                $"{refused.Message}. QEMU has only one NBD server: if another program started it, specify its socket with --socket.");
        }
    }

    async Task AwaitReaderAsync(LiveGuest guest, int jobs, double idleSeconds)
    {
        for (var ran = Work.PolledAt = Host.Clock.GetTimestamp(); !Work.IsCancelled; await Host.PauseAsync(PollInterval))
        {
            // Read the flag before querying the jobs: the client's data is consistent only if the jobs are still running afterwards.
            var isRead = Work.IsFinished;
            if ((await guest.Orders.JobsAsync()).Count(job => IsOurs(job.Id)) < jobs)
            {
                throw Refusal.Conflict("another program stopped the backup job in QEMU. The data that was read is not a valid backup.");
            }
            if (isRead)
            {
                Work.SaveBestEffort(Work.Note with { IsDone = true });
                return;
            }
            await RequireRoomAsync("backup aborted");
            ran = guest.Watch.State.RunStatus == "io-error" ? ran : Host.Clock.GetTimestamp();
            if (Host.Clock.GetElapsedTime(ran) > LongestPause)
            {
                throw Refusal.NoSpace(
                    "backup aborted: the guest is paused on a storage error. Its scratch volume may have filled the pool.");
            }
            if (Host.Clock.GetElapsedTime(Work.PolledAt).TotalSeconds > idleSeconds)
            {
                throw Refusal.Unavailable($"backup aborted: no client has polled it for {idleSeconds:0} s.");
            }
        }
    }

    /// <summary>R46: aborts the backup at the reserve. The job cannot be paused instead, because the guest's writes depend on it.</summary>
    async Task RequireRoomAsync(string what)
    {
        if (await Reserve.ShortageAsync() is { } shortage)
        {
            throw Refusal.NoSpace($"{what}: the pool has no room for its scratch volume. {shortage}");
        }
    }

    /// <summary>Repeats until none is left, because QEMU removes exports and jobs asynchronously.</summary>
    async Task RemoveAllAsync(Func<Task<IEnumerable<string>>> list, Func<string, Task> remove)
    {
        while ((await list()).Where(IsOurs).ToList() is { Count: > 0 } left)
        {
            await Task.WhenAll(left.Select(remove));
            await Host.PauseAsync(PollInterval);
        }
    }

    bool IsOurs(string name) => name.StartsWith(Work.Name + "-", StringComparison.Ordinal);

    string NameOf(int disk) => $"{Work.Name}-{disk}";
}
