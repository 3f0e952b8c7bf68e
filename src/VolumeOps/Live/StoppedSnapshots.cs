using OvirtSpm.Leases;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>Snapshots or reverts inactive disks, up to the commit decision. <see cref="LiveConclusion"/> does the rest.</summary>
sealed class StoppedSnapshots(
    ImageWork work, LiveMarking marking, LiveConclusion conclusion, ImageDrift drift, IVolumeImager imager, IChoice choice)
{
    /// <summary>R24: the new top's UUID follows from the request, so its existence shows that the request has run.</summary>
    public static Guid? TopOf(VolumeChange asked) => asked.Request is not { } id ? null : RequestId.UuidOf(asked switch
    {
        VolumeChange.Revert revert => $"{id}\nrevert\n{asked.Volume}\n{revert.Snapshot}",
        _ => $"{id}\nsnapshot\n{asked.Volume}\n{((VolumeChange.CreateSnapshot)asked).Snapshot}",
    });

    /// <returns>The new top of the first disk.</returns>
    public async Task<Guid> TakeAsync(VolumeChange.CreateSnapshot asked, ulong operation)
    {
        var mark = new LiveMark(LiveKind.Overlay, 0, operation, SnapshotList.Checked(asked.Snapshot, "snapshot"));
        var disks = (asked.With ?? []).Prepend(asked.Volume).Select(name => work.Find(name ?? "")).ToList();
        if (disks.GroupBy(disk => disk.Uuid).FirstOrDefault(same => same.Count() > 1) is { } twice)
        {
            throw Refusal.Invalid($"volume {twice.Key} is specified twice.");
        }
        using var locked = work.Locks.Take(disks.Select(disk => disk.Uuid));
        disks = [.. disks.Select(disk => work.Find(disk.Name))];
        ImageWork.Expect(disks[0], asked.ExpectedGeneration);
        disks.ForEach(disk => SnapshotList.CheckNew(disk, work.Volumes, mark.Text));
        await using var hold = await work.HoldAsync(disks);
        foreach (var disk in disks)
        {
            // These checks run under the hold, when no QEMU can change the image.
            await work.RefuseCoveredAsync(disk);
            await drift.FollowAsync(work.Find(disk.Name));
            if (mark.Text == SnapshotLabel.Compaction && work.Find(disk.Name) is { Slot.Format: VolumeFormat.Cow } thin)
            {
                await MaintenanceSpace.RequireAsync(
                    await work.SpaceAsync(), WithTables(thin.AllocatedBytes),
                    async () => WithTables(await imager.Content.DataBytesAsync(work.Layer(thin))), $"volume {disk.Name} was not compacted");
            }
        }
        var tops = await Task.WhenAll(disks.Select((disk, index) => marking.OverlayAsync(
            new NewLayer(disk.Uuid, TopOf(index == 0 ? asked : asked with { Volume = disk.Name }) ?? RandomIdentity.Guid(choice), 0),
            disk, mark)));
        await conclusion.NameSnapshotAsync(tops[0]);
        return tops[0].Uuid;
    }

    /// <returns>The new top.</returns>
    public async Task<Guid> RevertAsync(VolumeChange.Revert asked, ulong operation)
    {
        var chain = work.Chain(work.Find(asked.Volume));
        var snapshot = SnapshotList.Find(chain, asked.Snapshot).Lower;
        var newer = chain.TakeWhile(layer => layer.Uuid != snapshot.Uuid).ToList();
        using var locked = work.Locks.Take(newer.Append(snapshot).Select(layer => layer.Uuid));
        var disk = SnapshotList.Top(ImageWork.Expect(work.Find(chain[0].Name), asked.ExpectedGeneration), work.Volumes,
            "cannot be reverted");
        newer.ForEach(layer => DiskProtection.Check(work.Find(layer.Name), "cannot be reverted"));
        if (await work.UsersAsync(disk) is [_, ..] users)
        {
            throw Refusal.Blocked(
                $"volume {disk.Name} cannot be reverted while it is active. Shut its guest down first. "
                + "If no guest uses it, run 'spm volume deactivate'.",
                users);
        }
        if (newer.Find(layer => work.ChildrenOf(layer).Count > 1) is { } shared)
        {
            throw Refusal.Conflict(
                $"volume {disk.Name} cannot be reverted: its newer snapshot '{SnapshotLabel.NameOf(shared)}' would be deleted, and " +
                "another disk was created from that snapshot. Delete that disk first.");
        }
        var mark = new LiveMark(LiveKind.Revert, 0, operation, disk.Name);
        await using var hold = await work.HoldAsync(newer);
        await InternalSnapshots.Of(work, imager, asked.DropInternalSnapshots).RefuseRemovalAsync(newer, "the disk was not reverted");
        await drift.FollowAsync(work.Find(snapshot.Name));
        var top = await marking.OverlayAsync(new NewLayer(snapshot.Uuid, TopOf(asked) ?? RandomIdentity.Guid(choice), 0), disk, mark);
        await conclusion.MarkSpareAsync(disk, mark);
        return top.Uuid;
    }

    static long WithTables(long dataBytes) => dataBytes + dataBytes / 1000 + (1 << 20);
}
