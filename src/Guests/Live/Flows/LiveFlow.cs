namespace OvirtSpm.Guests.Live.Flows;

/// <param name="Marked">
/// The volumes that carry the task's mark; empty before the SPM has written it and after the SPM has removed it.
/// </param>
/// <param name="All">All volumes of the pool.</param>
sealed record TaskVolumes(IReadOnlyList<VolumeInfo> Marked, IReadOnlyList<VolumeInfo> All);

/// <summary>
/// One kind of live operation. It is started once; settling, which completes or rolls it back, is repeated until it succeeds, even across
/// node restarts.
/// </summary>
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

    /// <returns>Null for a mark that no flow handles.</returns>
    public static string? KindOf(LiveKind mark) => mark switch
    {
        LiveKind.Overlay => "snapshot",
        LiveKind.Commit or LiveKind.Pull => "merge",
        LiveKind.Resize => "resize",
        LiveKind.Spare => "backup",
        LiveKind.Departure => "move",
        _ => null,
    };

    /// <summary>Starts the operation. It may fail at any point, and leaves all cleanup to <see cref="SettleAsync"/>.</summary>
    public abstract Task StartAsync(GuestWork asked, LiveGuest guest, IReadOnlyList<LiveDisk> disks);

    /// <summary>Runs before each attempt to settle, and releases any I/O that may be keeping QEMU from responding.</summary>
    public virtual Task UnblockAsync() => Task.CompletedTask;

    /// <summary>
    /// Reconciles QEMU, the commit decision and this host's activations from their current state, wherever the task was interrupted.
    /// </summary>
    public abstract Task SettleAsync(LiveGuest guest, TaskVolumes pool);

    /// <summary>Runs instead of <see cref="SettleAsync"/> if the guest has exited, after its marked disks have been deactivated.</summary>
    public virtual Task AbandonAsync(TaskVolumes pool) => Task.CompletedTask;

    /// <summary>Runs after the SPM has concluded the operation, if the guest is still running. It may run more than once.</summary>
    public virtual Task AfterConclusionAsync() => Task.CompletedTask;

    /// <summary>Runs beside the task, in another instance of its flow.</summary>
    public virtual Task BeforeNodeStopsAsync() => Task.CompletedTask;

    /// <summary>Returns the result of a successful task, after it has settled.</summary>
    public virtual Task<VolumeReply> ResultAsync() => host.Node().AskAsync(new GetVolumeRequest($"{task.Note.Result ?? task.Note.Disks[0]}"));

    /// <summary>
    /// G2: retracts the commit decision because the guest has not switched. That is valid only for the QEMU process that began the task; a
    /// guest that was restarted on the old chain is paused instead.
    /// </summary>
    protected async Task RetractAsync(LiveGuest guest)
    {
        if (!await host.IsDecidedAsync(task))
        {
            return;
        }
        if (!await guest.HasBegunAsync(task))
        {
            await guest.Orders.RunAsync("stop");
            task.HasStoppedGuest = true;
            throw Refusal.Conflict($"guest '{guest.Name}' was restarted on a volume that is no longer its disk, and has been paused. "
                + "Terminate it, and start it with the output of 'spm volume activate'.");
        }
        await host.DecideAsync(task, false);
    }

    /// <summary>Refuses exclusive volumes: the lease belongs to one volume, and would not follow the guest to its new top.</summary>
    protected void RefuseExclusive(IEnumerable<LiveDisk> disks)
    {
        if (disks.FirstOrDefault(disk => host.Find(disk.Top.Uuid) is { Exclusive: true }) is { } held)
        {
            throw Refusal.Unsupported(
                $"volume {held.Top.Name} is active with --exclusive, so it can only be resized and backed up while its guest is running.");
        }
    }
}
