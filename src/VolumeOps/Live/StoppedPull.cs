using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>Pulls the newest snapshot of an inactive disk, up to the commit decision. <see cref="LiveConclusion"/> does the rest.</summary>
/// <remarks>
/// The copy does not change the disk's contents, so it needs no record. The mark is written afterwards, and is the commit decision.
/// </remarks>
sealed class StoppedPull(ImageWork work, LiveMarking marking, IImageTool tool, InternalSnapshots snapshots)
{
    /// <returns>The UUID of the disk's top volume.</returns>
    public async Task<Guid> RunAsync(VolumeChange.Pull asked, ulong operation, IProgress<double> progress)
    {
        var (upper, lower) = SnapshotList.Find(work.Chain(work.Find(asked.Volume)), asked.Snapshot);
        using var locked = work.Locks.Take([upper.Uuid, lower.Uuid]);
        await work.RefuseTruncatedAsync([upper, lower]);
        await using var hold = await work.HoldAsync([upper, lower]);
        upper = ImageWork.Expect(work.Find(upper.Name), asked.ExpectedGeneration);
        var isNewestSnapshot = upper.Parent == lower.Uuid && work.ChildrenOf(upper).Count == 0;
        if (!isNewestSnapshot || upper.Slot?.Role == VolumeRole.Shared || work.IsInUse(upper))
        {
            throw Refusal.Conflict($"'{asked.Snapshot}' is not the newest snapshot of an idle disk, so only a running guest can pull it. "
                + "Delete it with 'spm snapshot delete'.");
        }
        marking.CheckJoin(upper, work.Find(lower.Name), pulls: true);
        await snapshots.RefusePullAsync(upper, work.Find(lower.Name), work.Volumes, deletesSnapshot: false);
        var mark = new LiveMark(LiveKind.Pull, 0, operation, lower.Name);
        ImageWork.RefuseOverfull(upper, "cannot be merged", mark.On);
        DiskSeparation.RequireRoomForPull(work.Find(lower.Name), upper, mark, work);

        await (lower.Slot!.Format == VolumeFormat.Cow ? MeasureAsync(upper, lower) : Task.CompletedTask);
        await work.CopyAboveReserveAsync(stop => CopyAsync(upper, progress, stop), CancellationToken.None);
        await work.WriteSlotAsync(upper, slot => mark.On(ImageWork.Raise(slot, asked.ExpectedGeneration)));
        return upper.Uuid;
    }

    async Task MeasureAsync(VolumeInfo upper, VolumeInfo lower) => await MaintenanceSpace.RequireAsync(
        await work.SpaceAsync(), lower.AllocatedBytes,
        async () => await tool.UnionEndAsync(work.Layer(lower), work.Layer(upper), upper.Slot!.CapacityBytes, CancellationToken.None)
            - upper.AllocatedBytes,
        $"volume {upper.Name} was not merged");

    async Task CopyAsync(VolumeInfo upper, IProgress<double> progress, CancellationToken stop)
    {
        var layers = work.Chain(upper).Select(work.Layer).ToList();
        var most = CowSizes.LimitBytes(CowSizes.MaximumBytes(upper.Slot!.CapacityBytes, work.ExtentBytes));
        // On file storage, a layer's size is only an upper bound, so cap it. Every layer must be able to grow to the volume's limit.
        layers[0] = layers[0] with { SizeBytes = Math.Max(Math.Min(layers[0].SizeBytes, DomainLimits.LargestDiskBytes), most) };
        var growing = Task.CompletedTask;
        try
        {
            await tool.PullAsync(layers, async bytes =>
            {
                await (growing = work.ExtendAsync(upper, CowSizes.RoundUp(bytes, work.ExtentBytes)));
                return work.Layer(upper).Segments;
            }, () => !stop.IsCancellationRequested && work.MayWrite(), progress);
        }
        catch (Refusal)
        {
            // Prefer the error of a failed extend: QEMU reports only that a write failed.
            await growing;
            throw;
        }
    }
}
