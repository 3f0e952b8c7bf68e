namespace OvirtSpm.Guests.Live;

/// <summary>Changes a guest's chains, either directly over QMP or through the manager that created them.</summary>
interface IGuestControl
{
    /// <summary>
    /// G2: whether jobs stop in the "pending" state before they switch. If not, the guest is paused while the commit decision is recorded.
    /// </summary>
    bool WaitsForDecision { get; }

    IGuestAgent Agent { get; }

    Task SetRunningAsync(bool runs);

    /// <returns>An action that atomically makes the overlays the tops of their disks.</returns>
    Task<Func<Task>> PrepareOverlaysAsync(GuestTask task, IReadOnlyList<(LiveDisk Disk, DiskLayer Overlay)> overlays);

    /// <summary>Starts committing the image at <paramref name="depth"/> into its parent.</summary>
    Task CommitAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond);

    /// <summary>Starts pulling the parent's data into the image at <paramref name="depth"/>.</summary>
    Task PullAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond);

    /// <param name="target">The target chain, top first. If it has more than one layer, only the disk's top is copied.</param>
    Task MirrorAsync(GuestTask task, LiveDisk disk, IReadOnlyList<DiskLayer> target, long bytesPerSecond);

    /// <summary>Completes a job that is in the "ready" state.</summary>
    Task CompleteAsync(BlockJob job);

    Task CancelAsync(BlockJob job);
}
