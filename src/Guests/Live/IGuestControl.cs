namespace OvirtSpm.Guests.Live;

/// <summary>Who changes a guest's chains: this node over QMP, or the manager that made them.</summary>
interface IGuestControl
{
    /// <summary>G2: its jobs stop in the state "pending" before they switch. Otherwise the guest is paused for the verdict.</summary>
    bool WaitsForVerdict { get; }

    /// <exception cref="Refusal">The guest has no agent, or that refused.</exception>
    /// <exception cref="IOException">The agent failed; the guest may be frozen all the same.</exception>
    Task FreezeAsync(bool frozen);

    Task SetRunningAsync(bool runs);

    /// <returns>What makes them the tops of their disks, at one moment.</returns>
    Task<Func<Task>> PrepareOverlaysAsync(GuestTask task, IReadOnlyList<(LiveDisk Disk, DiskLayer Overlay)> overlays);

    /// <summary>Begins to write the image at <paramref name="depth"/> into the one below it.</summary>
    Task CommitAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond);

    /// <summary>Begins to write into the image at <paramref name="depth"/> the one below it.</summary>
    Task PullAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond);

    /// <param name="target">The top first. With volumes below it, only the top of the disk is copied.</param>
    Task MirrorAsync(GuestTask task, LiveDisk disk, IReadOnlyList<DiskLayer> target, long bytesPerSecond);

    /// <summary>Of a job that is ready.</summary>
    Task CompleteAsync(BlockJob job);

    Task CancelAsync(BlockJob job);
}
