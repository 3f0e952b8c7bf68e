namespace OvirtSpm.Guests.Live;

/// <summary>Changes a guest's backing chains directly over QMP, for guests whose chains no manager tracks.</summary>
sealed class QmpControl(GuestOrders orders, GuestAgent? agent) : IGuestControl
{
    public bool WaitsForDecision => true;

    public IGuestAgent Agent { get; } = new SocketAgent(agent);

    public Task SetRunningAsync(bool runs) => orders.RunAsync(runs ? "cont" : "stop");

    public async Task<Func<Task>> PrepareOverlaysAsync(GuestTask task, IReadOnlyList<(LiveDisk Disk, DiskLayer Overlay)> overlays)
    {
        List<QmpAction> actions = [];
        foreach (var (number, (disk, overlay)) in overlays.Index())
        {
            var node = $"{task.Name}-{number}";
            await orders.RunAsync("blockdev-add", QemuDisk.Node(overlay, node, backing: null));
            // The snapshot comes first, because it blocks the guest's writes until the end of the transaction.
            actions.Add(new("blockdev-snapshot", new { disk.Image.Node, Overlay = node }));
            actions.AddRange(Checkpoints.Carry(disk.Image, disk.Image with { Node = node, SizeBytes = Math.Max(CowSizes.RoundCapacity(disk.Image.SizeBytes), disk.Top.Slot!.CapacityBytes), KeepsBitmaps = true, Bitmaps = [] }));
        }
        return () => orders.TransactAsync(actions);
    }

    public Task CommitAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond) => orders.RunAsync("block-commit", new
    {
        JobId = task.Name, Device = disk.Chain.Root, TopNode = disk.Chain.Images[depth].Node, BaseNode = disk.Chain.Images[depth + 1].Node,
        // Name the backing file explicitly, or QEMU would write this host's path or socket into the child's header.
        BackingFile = depth > 0 ? disk.Volumes[depth + 1].Name : null,
        Speed = bytesPerSecond, OnError = "stop", AutoFinalize = false, AutoDismiss = false,
    });

    /// <remarks>The upper image is valid throughout, so the job may finalize automatically.</remarks>
    public Task PullAsync(GuestTask task, LiveDisk disk, int depth, long bytesPerSecond) => orders.RunAsync("block-stream", new
    {
        JobId = task.Name, Device = disk.Chain.Images[depth].Node, BaseNode = disk.Chain.Images.ElementAtOrDefault(depth + 2)?.Node,
        BackingFile = disk.Volumes.ElementAtOrDefault(depth + 2)?.Name, Speed = bytesPerSecond, OnError = "stop",
    });

    public async Task MirrorAsync(GuestTask task, LiveDisk disk, IReadOnlyList<DiskLayer> target, long bytesPerSecond)
    {
        string? node = null;
        foreach (var (depth, layer) in target.Index().Reverse())
        {
            var options = QemuDisk.Node(layer, $"{task.Name}-{depth}", backing: node);
            options["read-only"] = layer.ReadOnly;
            await orders.RunAsync("blockdev-add", options);
            node = $"{task.Name}-{depth}";
        }
        await orders.RunAsync("blockdev-mirror", new
        {
            JobId = task.Name, Device = disk.Chain.Root, Target = node, Sync = target.Count > 1 ? "top" : "full",
            Replaces = disk.Chain.Root == disk.Image.Node ? null : disk.Image.Node,
            Speed = bytesPerSecond, OnSourceError = "stop", OnTargetError = "stop", AutoFinalize = false, AutoDismiss = false,
        });
    }

    public Task CompleteAsync(BlockJob job) => orders.RunAsync("job-complete", new { job.Id });

    public Task CancelAsync(BlockJob job) => orders.TryAsync("job-cancel", new { job.Id });
}
