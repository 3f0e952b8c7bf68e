using OvirtSpm.Formats.Ovirt;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Removes one locked volume from the storage.</summary>
delegate Task<DeleteVolumeReply> RemoveVolume(VolumeInfo volume, DeleteVolumeRequest request, RequestId? id, IProgress<double>? progress);

/// <summary>Deletes a volume and, on request, its snapshots: one ordinary deletion each, from the top down.</summary>
/// <remarks>
/// An interruption leaves a shorter, intact chain. The request id is recorded with the top volume, so a repeated request deletes
/// nothing more (R24), even if its alias has since been given to another disk.
/// </remarks>
sealed class DiskRemoval(ImageWork work, RemoveVolume remove)
{
    public async Task<DeleteVolumeReply> DeleteAsync(DeleteVolumeRequest request, RequestId? id = null, IProgress<double>? progress = null)
    {
        var top = work.Find(request.Volume);
        List<VolumeInfo> snapshots;
        DeleteVolumeReply total;
        IProgress<double>? Step(int index) => progress is null ? null : new StepProgress(progress, index, snapshots.Count + 1);
        using (work.LockLeaving(top))
        {
            DiskProtection.Check(work.Find(top.Uuid) ?? top, "cannot be deleted");
            await RefuseBusyAsync(top);
            snapshots = request.WithSnapshots ? SnapshotsOf(top, request.KeepParents) : [];
            await RefuseActiveAsync(top, snapshots);
            // The removal refuses a volume that has children.
            if (work.ChildrenOf(top) is [])
            {
                await DiskSeparation.BeforeDeletionAsync(top, snapshots, work);
            }
            total = await remove(top, request, id, Step(0));
        }
        foreach (var (index, snapshot) in snapshots.Index())
        {
            try
            {
                using var locked = work.LockLeaving(snapshot);
                // The snapshot was unlocked until here, so it may have become a template or the parent of a new volume.
                if (work.Find(snapshot.Uuid) is not { Slot.Role: not VolumeRole.Shared } now || now.Slot.IsProtected()
                    || work.ChildrenOf(now) is not [])
                {
                    break;
                }
                await RefuseBusyAsync(now);
                total = Sum(total, await remove(now, request, null, Step(index + 1)));
            }
            catch (Refusal refused)
            {
                throw new Refusal(refused.Code, $"volume {top.Name} was deleted, but the deletion of its snapshots stopped: "
                    + $"{refused.Message} Continue with "
                    + $"'spm volume delete --with-snapshots {Shell.Word(snapshot.Name)}'.") { Reason = refused.Reason };
            }
        }
        return total;
    }

    /// <returns>The layers that belong only to this disk, newest first.</returns>
    List<VolumeInfo> SnapshotsOf(VolumeInfo top, bool keepsParents)
    {
        var disks = DiskMap.Of(work.Volumes);
        // The parent of an unfinished volume is the disk itself, and must be kept. Excluding a top with children also rules out a cycle.
        if (top.Tags.Initializing || work.ChildrenOf(top).Count > 0)
        {
            return [];
        }
        bool IsKept(VolumeInfo layer) => layer.Slot.IsProtected() || keepsParents && disks.PartOf(layer) == DiskPart.NamedParent;
        return [.. disks.OwnLayersOf(top).TakeWhile(layer => !IsKept(layer))];
    }

    /// <summary>
    /// Refuses before anything is deleted if a snapshot is active, so that the command can be repeated. Each deletion checks again.
    /// </summary>
    async Task RefuseActiveAsync(VolumeInfo top, List<VolumeInfo> snapshots)
    {
        if (snapshots is [] || await work.UsersAsync(top) is not [])
        {
            return;
        }
        foreach (var snapshot in snapshots)
        {
            if (await work.UsersAsync(snapshot) is [var host, ..] users)
            {
                throw Refusal.Blocked($"volume {top.Name} was not deleted: its snapshot {snapshot.Name} is active on host id {host}. "
                    + "Deactivate it there first.", users);
            }
        }
    }

    async Task RefuseBusyAsync(VolumeInfo volume)
    {
        if (volume.IsUsable && OvirtContent.Of(volume.Slot) == OvirtContent.Store)
        {
            throw Refusal.Conflict($"volume {volume.Name} is an OVF store: it holds oVirt's VM definitions, which 'spm ovirt import' and "
                + $"a return to oVirt need. To delete it anyway, first run 'spm volume set {volume.Name} --legality illegal'.");
        }
        await LiveMarks.RefuseIfInUseAsync(work, volume);
        if (work.IsMerging(volume))
        {
            // The parent may already contain part of this volume's data, and would be inconsistent without it.
            throw Refusal.Unavailable($"volume {volume.Name} is being merged into its parent and will be deleted by the merge. "
                + "'spm journal show' shows what the merge is waiting for.");
        }
    }

    static DeleteVolumeReply Sum(DeleteVolumeReply total, DeleteVolumeReply next) => total with
    {
        FreedBytes = total.FreedBytes + next.FreedBytes,
        Seqno = next.Seqno,
        NotDiscarded = next.NotDiscarded is null ? total.NotDiscarded : [.. (total.NotDiscarded ?? []).Union(next.NotDiscarded)],
    };

    sealed class StepProgress(IProgress<double> whole, int index, int count) : IProgress<double>
    {
        public void Report(double value) => whole.Report((index + value) / count);
    }
}
