namespace OvirtSpm.Guests.Live.Flows;

/// <param name="Marked">The task's volumes; none before the SPM has begun, and after it has ended.</param>
/// <param name="All">Of the pool.</param>
sealed record PoolLook(IReadOnlyList<VolumeInfo> Marked, IReadOnlyList<VolumeInfo> All);

/// <summary>One kind of work on a running guest. It starts once; it settles as often as it takes, in this life of the node or the next.</summary>
abstract class LiveFlow(LiveHost host, GuestTask task)
{
    protected LiveHost Host => host;

    protected GuestTask Work => task;

    public static LiveFlow Of(LiveHost host, GuestTask task) => task.Note.Kind switch
    {
        "snapshot" => new SnapshotFlow(host, task),
        "merge" => new MergeFlow(host, task),
        "resize" => new ResizeFlow(host, task),
        "backup" => new BackupFlow(host, task),
        "move" => new MoveFlow(host, task),
        "migrate" => new MigrationFlow(host, task),
        var later => throw Refusal.Unsupported($"this task was started by a newer version ({later})."),
    };

    /// <returns>Null for a mark that no flow ends.</returns>
    public static string? KindOf(LiveKind mark) => mark switch
    {
        LiveKind.Overlay => "snapshot",
        LiveKind.Commit or LiveKind.Pull => "merge",
        LiveKind.Resize => "resize",
        LiveKind.Spare => "backup",
        LiveKind.Departure => "move",
        _ => null,
    };

    /// <summary>May fail anywhere, and cleans up nothing.</summary>
    public abstract Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks);

    /// <summary>Before each settling: gives QEMU what it may be waiting for while it answers nobody.</summary>
    public virtual Task UnblockAsync() => Task.CompletedTask;

    /// <summary>Makes QEMU, the verdict and this host's activations agree, judged only by what is there.</summary>
    public abstract Task SettleAsync(LiveGuest guest, PoolLook pool);

    /// <summary>Instead, when the guest has ended and its marked disks are deactivated.</summary>
    public virtual Task AbandonAsync(PoolLook pool) => Task.CompletedTask;

    /// <summary>After everything, of a task that is done.</summary>
    public virtual Task<VolumeReply> ResultAsync() => host.Node().AskAsync(new GetVolumeRequest($"{task.Note.Result ?? task.Note.Disks[0]}"));

    /// <summary>G2: the guest's chain is the truth, as long as its QEMU is the one for which the verdict fell.</summary>
    protected async Task RetractAsync(LiveGuest guest)
    {
        if (!await host.IsDecidedAsync(task))
        {
            return;
        }
        if (!await guest.HasBegunAsync(task))
        {
            await guest.Orders.RunAsync("stop");
            throw Refusal.Conflict($"guest '{guest.Name}' was restarted on a volume that is no longer its disk, and has been paused. "
                + "Terminate it, and start it with the output of 'spm volume activate'.");
        }
        await host.DecideAsync(task, false);
    }

    /// <summary>Its lease belongs to one volume, and would not follow the guest to the next.</summary>
    protected void RefuseExclusive(IEnumerable<LiveDisk> disks)
    {
        if (disks.FirstOrDefault(disk => host.Find(disk.Top.Uuid) is { Exclusive: true }) is { } held)
        {
            throw Refusal.Unsupported(
                $"volume {held.Top.Name} is active with --exclusive, so it can only be resized and backed up while its guest is running.");
        }
    }
}
