using OvirtSpm.Linux;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Preallocated volumes: linear LVs outside the pool. They are zeroed, because their extents may contain old data.</summary>
sealed class PreallocatedVolumes(ThinStore store)
{
    /// <summary>Zeroes the new extents in a draft before adding them, so that a guest cannot see old data even after a crash.</summary>
    public async Task ExtendAsync(ThinVolume volume, long sizeBytes, string what)
    {
        var (more, free) = (sizeBytes - volume.Logical.SizeBytes, (await store.ReadGroupAsync()).FreeBytes);
        if (more > free)
        {
            throw Refusal.NoSpace($"{what}: it needs {SizeText.Format(more)} more, but the domain can use only {SizeText.Format(free)} of "
                + "its volume group. Delete volumes, or add a device with 'vgextend'.");
        }
        string[] zeroed;
        await using (var draft = await store.CreateAsync(
            new VolumeNotes(Guid.NewGuid(), VolumeContent.Disk, more) { IsWhole = true }, new Progress<double>(), CancellationToken.None))
        {
            zeroed = await Lvm.ReportAsync("lvs", "seg_pe_ranges", draft.Path);
        }
        // Request exactly the zeroed extents; lvm2 fails if one was allocated meanwhile.
        await store.Lvm.RunAsync(what, "lvextend", ["-L", $"{sizeBytes}b", store.NameOf(volume), .. zeroed]);
    }

    /// <summary>Fails if a preallocated volume has a foreign snapshot, which lvm2 would remove along with it.</summary>
    public static async Task RefuseOthersSnapshotsAsync(ThinGroup group, IEnumerable<ThinVolume> leaving, string what)
    {
        foreach (var volume in leaving.Where(volume => !volume.IsThin))
        {
            var snapshots = await Lvm.ReportAsync("lvs", "lv_name", "-S", $"origin={volume.Name}", group.Group.Name);
            if (snapshots.Except(group.All.Select(ours => ours.Name)).FirstOrDefault() is { } theirs)
            {
                throw Refusal.Conflict($"{what}: {group.Group.Name}/{theirs} is a snapshot of {volume.Name} that does not belong to the "
                    + "domain, and would be lost. Remove it with 'lvremove' first.");
            }
        }
    }

    public static async Task ZeroAsync(string path, long toBytes, IProgress<double> progress, CancellationToken stop)
    {
        using var device = DirectBlockDevice.Open(path, minimumBytes: toBytes);
        var lane = device.OpenLane("zeroing", threads: 1);
        for (var at = 0L; at < toBytes; at += DeviceGeometry.LongestStepBytes)
        {
            stop.ThrowIfCancellationRequested();
            await lane.ZeroAsync(at, Math.Min(DeviceGeometry.LongestStepBytes, toBytes - at), mayPunch: false);
            progress.Report(Math.Min(1, (double)(at + DeviceGeometry.LongestStepBytes) / toBytes));
        }
        await lane.FlushAsync();
    }
}
