namespace OvirtSpm.Guests.Live;

/// <summary>The first part of a live move: the target's SPM copies the read-only volumes below the disk.</summary>
/// <param name="other">The target domain's node on this host.</param>
sealed class SnapshotReplicas(LiveHost host, GuestTask task, NodeClient other)
{
    static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <exception cref="Refusal">With <see cref="RefusalCode.Conflict"/> if the disk can move only without its snapshots.</exception>
    public async Task CopyAsync(LiveDisk disk)
    {
        var all = await host.Volumes.ReadAsync();
        var snapshots = SnapshotList.WithoutTemplate(disk.Volumes)[1..];
        if (snapshots.Find(layer => ImageChain.ChildrenOf(layer.Uuid, all).Length > 1) is { } shared)
        {
            throw Refusal.Conflict($"another disk also depends on the snapshot {shared.Alias ?? shared.Name}.");
        }
        var request = new ReplicaRequest(
            DomainTransfer.SpmOf(host.Node().Status()), disk.Volumes[1].Name, new RequestIds(0, Guid.NewGuid()).Next());
        var peer = task.Note.Peer! with { Copy = request.Request, Snapshots = snapshots.ConvertAll(layer => layer.Uuid) };
        task.Save(task.Note with { Peer = peer });
        task.Waits("the volumes below the disk are being copied.");
        using var cancelled = new CancellationTokenSource();
        var copying = DomainTransfer.RunAsync(host.Spm(), other, request, new Progress<double>(), cancelled.Token);
        while (!copying.IsCompleted && !task.IsCancelled)
        {
            await Task.WhenAny(copying, Task.Delay(PollInterval, host.Clock));
            host.Ending.ThrowIfCancellationRequested();
        }
        await cancelled.CancelAsync();
        try
        {
            await copying;
        }
        catch (OperationCanceledException)
        {
            // The task reports its own cancellation.
        }
        catch (Refusal refused) when (refused.Code == RefusalCode.Unsupported)
        {
            throw Refusal.Conflict(refused.Message);
        }
    }

    /// <summary>The uppermost of the copied layers that the source domain still has.</summary>
    public async Task<VolumeInfo?> NewestLeftAsync()
    {
        var source = DiskMap.Of(await host.Volumes.ReadAsync());
        return task.Note.Peer?.Snapshots?.Select(source.FindVolume).FirstOrDefault(layer => layer is { Mark: null });
    }

    /// <summary>Stops the copy task, and deletes the snapshot copies that are still in the state "arriving".</summary>
    public async Task DiscardAsync()
    {
        if (task.Note.Peer is not { Copy: { } copy, Snapshots: { } snapshots })
        {
            return;
        }
        await other.EndTaskAsync(copy);
        var unused = (await other.AskAsync(ListVolumesRequest.WithoutSizes)).Where(volume => volume.State == "arriving");
        foreach (var snapshot in snapshots.Select(uuid => $"{uuid}").Intersect(unused.Select(volume => volume.Volume)))
        {
            if (unused.Any(copy => copy.Volume == snapshot && copy.Protected == true))
            {
                await other.AskAsync(new VolumeChange.Protect(On: false) { Volume = snapshot });
            }
            await other.AskAsync(new DeleteVolumeRequest(snapshot));
        }
    }
}
