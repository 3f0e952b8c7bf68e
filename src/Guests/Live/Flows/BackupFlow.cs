using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>
/// Exports a point-in-time view of a guest's disks on QEMU's NBD server. Before the guest overwrites a block, QEMU copies it to a scratch
/// volume. For a QEMU that would not survive such an export, <see cref="BackupStaging"/> copies all data there first.
/// </summary>
sealed class BackupFlow(LiveHost host, GuestTask task) : LiveFlow(host, task)
{
    const string Changed = "changed";

    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50), LongestPause = TimeSpan.FromSeconds(3);

    bool isStaged;
    long guestRanAt;

    ReserveWatch Reserve => field ??= new(Host.Volumes.SpaceAsync, Host.Clock);

    public override async Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks)
    {
        var backup = (GuestWork.Backup)asked;
        var quiesce = Quiescence.Checked(backup.Quiesce);
        var checkpoint = new Checkpoint(SnapshotList.Checked(backup.Checkpoint, "checkpoint"), Work.Id, Host.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        var bases = disks.Select(disk => BaseOf(disk, backup.Since?.Trim(), backup.Bases?.GetValueOrDefault(disk.Top.Name))).ToList();
        await RequireRoomAsync("the backup was not started");
        isStaged = await OldIoThreads.AreUsedAsync(guest.Orders);
        // A client that may read unchanged blocks needs them in the scratch volume, too.
        var staged = bases.ConvertAll(since => backup.ReadsOnlyChanges == true ? since : null);
        if (isStaged)
        {
            await CopyEstimate.RequireStagingAsync(Host, guest, [.. disks.Where((_, number) => staged[number] is null)]);
        }
        if (asked.Instant == InstantRole.Follower && backup.StopsServer == true)
        {
            Work.Save(Work.Note with { HasStarted = true });
        }
        // QEMU is known to be able to create a socket in either place.
        var directory = await guest.PrivateDirectoryAsync();
        var ownSocket = directory is null ? $"{guest.Asked.Qmp}.nbd" : $"{directory}/spm.nbd";
        var socket = backup.Socket ?? ownSocket;
        if (backup.Socket is null)
        {
            await StartServerAsync(guest, socket, isOfLibvirt: directory is not null, asked.Instant);
        }
        var layers = disks.Select(disk => new NewLayer(disk.Top.Uuid, ScratchIds.Next(), disk.Image.SizeBytes)).ToList();
        await Host.AskSpmAsync(Work, new LiveStep.Scratch(layers));

        using var grants = await guest.BeginGrantsAsync();
        foreach (var (number, disk) in disks.Index())
        {
            await Checkpoints.RemoveBrokenAsync(guest.Orders, disk.Image);
            // libvirt does not know the scratch volume, so it gives QEMU no access to a block device for it.
            var route = guest.LibvirtDomain is null ? DataRoute.Default : DataRoute.Socket;
            var scratch = guest.Admit(await Host.Volumes.OpenAsync(layers[number].Volume, route), isKnown: false);
            grants.Add(scratch);
            await guest.Orders.RunAsync("blockdev-add", QemuDisk.Node(scratch, NameOf(number), isStaged ? null : disk.Image.Node));
        }
        guest.Watch.PollNow();
        var actions = disks.SelectMany((disk, number) => Actions(disk, NameOf(number), checkpoint, bases[number], staged[number]));
        var instant = new GuestInstant(Host, Work, guest, await guest.ControlAsync());
        await instant.RunAsync(asked.Instant, quiesce, () => guest.Orders.TransactAsync(actions));
        if (Work.IsCancelled)
        {
            return;
        }
        guestRanAt = Work.PolledAt = Host.Clock.GetTimestamp();
        if (isStaged && !await StageAsync(guest, staged, backup.IdleSeconds))
        {
            return;
        }
        foreach (var (number, disk) in disks.Index())
        {
            await guest.Orders.RunAsync("block-export-add", new { Type = "nbd", Id = NameOf(number), NodeName = NameOf(number), disk.Top.Name, Bitmaps = bases[number] is null ? null : new[] { Changed } });
        }
        using var readers = new CancellationTokenSource();
        Work.Socket = new BackupSocket(socket, IsOwn: socket == ownSocket, readers.Token);
        Work.Status = Work.Status with
        {
            Exports = [.. disks.Zip(bases, (disk, since) => new BackupExport(
                disk.Top.Name, $"{disk.Top.Slot!.Image}", disk.Top.Alias, disk.Image.SizeBytes, socket, since is null ? null : $"qemu:dirty-bitmap:{Changed}", since?.Task))],
        };
        try
        {
            await AwaitReaderAsync(guest, isStaged ? 0 : disks.Count, backup.IdleSeconds);
        }
        finally
        {
            // G11: the connections that the node relays must be closed before the server stops.
            await readers.CancelAsync();
        }
    }

    public override async Task SettleAsync(LiveGuest guest, TaskVolumes pool)
    {
        // Remove the exports first: without its job, an export would expose the guest's new writes.
        await RemoveAllAsync(async () => (await guest.GraphAsync()).Exports, id => guest.Orders.TryAsync("block-export-del", new { Id = id, Mode = "hard" }));
        await RemoveAllAsync(async () => (await guest.Orders.JobsAsync()).Select(job => job.Id), async id =>
        {
            await guest.Orders.TryAsync("job-cancel", new { Id = id });
            await guest.Orders.TryAsync("job-dismiss", new { Id = id });
        });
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

    /// <param name="staged">The checkpoint whose changes suffice for a staged backup; null if it needs all data.</param>
    IEnumerable<QmpAction> Actions(LiveDisk disk, string scratch, Checkpoint checkpoint, Checkpoint? since, Checkpoint? staged)
    {
        // Start the job first: that holds the guest's writes until the end of the transaction.
        yield return isStaged ? BackupStaging.Job(disk, scratch, staged)
            : new("blockdev-backup", new { JobId = scratch, Device = disk.Image.Node, Target = scratch, Sync = "none" });
        yield return new("block-dirty-bitmap-add", new { disk.Image.Node, Name = checkpoint.Bitmap, Persistent = disk.Image.KeepsBitmaps });
        if (since is null)
        {
            yield break;
        }
        if (isStaged && staged is not null)
        {
            // The job has locked the checkpoint's bitmap. This one records what the job copies, which is the same.
            yield return new("block-dirty-bitmap-add", new { Node = scratch, Name = Changed });
            yield break;
        }
        yield return new("block-dirty-bitmap-add", new { Node = scratch, Name = Changed, Disabled = true });
        yield return Checkpoints.Merge(disk.Image, since.Bitmap, scratch, Changed);
    }

    async Task StartServerAsync(LiveGuest guest, string socket, bool isOfLibvirt, InstantRole? role)
    {
        if (role == InstantRole.Leader)
        {
            Work.Status = Work.Status with { Socket = socket };
        }
        if (new FileInfo(socket) is { Exists: true, Length: > 0 })
        {
            // QEMU would delete the file. A stale socket from a killed QEMU has length 0, and may be replaced.
            throw Refusal.Conflict($"{socket} is a file, and the backup's socket would replace it. Move it elsewhere.");
        }
        Work.Save(Work.Note with { HasStarted = true });
        try
        {
            await guest.Orders.RunAsync("nbd-server-start", new { Addr = new { Type = "unix", Data = new { Path = socket } } });
        }
        catch (QmpCommandException refused)
        {
            Work.SaveBestEffort(Work.Note with { HasStarted = false });
            throw Refusal.Conflict(
                $"{refused.Message}. QEMU has only one NBD server: if another program started it, specify its socket with --socket.");
        }
        // G11: nothing is exported yet, but a client that came before the change of the owner could wait for the export.
        if (isOfLibvirt && GuestSocket.TryReserve(socket) && GuestSocket.HasClients(socket))
        {
            throw Refusal.Conflict($"the backup was not started: another process has connected to {socket}. Try again.");
        }
    }

    /// <returns>False if the task was cancelled.</returns>
    async Task<bool> StageAsync(LiveGuest guest, List<Checkpoint?> staged, double idleSeconds)
    {
        while (await JobsAsync(guest, staged.Count) is var jobs && !await BackupStaging.AdvanceAsync(guest, jobs))
        {
            if (Work.IsCancelled)
            {
                return false;
            }
            Work.Progress = 0.5 * jobs.Sum(job => job.DoneBytes) / Math.Max(1, jobs.Sum(job => job.TotalBytes));
            await RequireHarmlessAsync(guest, idleSeconds);
            await Host.PauseAsync(PollInterval);
        }
        foreach (var (number, changes) in staged.Index())
        {
            await BackupStaging.DetachAsync(guest.Orders, NameOf(number));
            if (changes is not null)
            {
                await guest.Orders.RunAsync("block-dirty-bitmap-disable", new { Node = NameOf(number), Name = Changed });
            }
        }
        return true;
    }

    async Task AwaitReaderAsync(LiveGuest guest, int jobs, double idleSeconds)
    {
        for (; !Work.IsCancelled; await Host.PauseAsync(PollInterval))
        {
            // Read the flag before querying the jobs: the client's data is consistent only if the jobs are still running afterwards.
            var isRead = Work.IsFinished;
            await JobsAsync(guest, jobs);
            if (isRead)
            {
                Work.SaveBestEffort(Work.Note with { IsDone = true });
                return;
            }
            await RequireHarmlessAsync(guest, idleSeconds);
        }
    }

    async Task<List<BlockJob>> JobsAsync(LiveGuest guest, int expected)
    {
        var jobs = (await guest.Orders.JobsAsync()).Where(job => IsOurs(job.Id)).ToList();
        if (jobs.Count < expected)
        {
            throw Refusal.Conflict("another program stopped the backup job in QEMU. The data that was read is not a valid backup.");
        }
        return jobs;
    }

    /// <summary>Aborts a backup that takes the guests' space, or that has lost its client.</summary>
    async Task RequireHarmlessAsync(LiveGuest guest, double idleSeconds)
    {
        await RequireRoomAsync("backup aborted");
        guestRanAt = guest.Watch.State.RunStatus == "io-error" ? guestRanAt : Host.Clock.GetTimestamp();
        if (Host.Clock.GetElapsedTime(guestRanAt) > LongestPause)
        {
            throw Refusal.NoSpace("backup aborted: the guest is paused on a storage error. Its scratch volume may have filled the pool.");
        }
        if (Host.Clock.GetElapsedTime(Work.PolledAt).TotalSeconds > idleSeconds)
        {
            throw Refusal.Unavailable($"backup aborted: no client has polled it for {idleSeconds:0} s.");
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
