namespace OvirtSpm.Storage.Block.Activation;

/// <summary>R43: follows the read-only volumes that the SPM has moved off a LUN, or reduced (R51).</summary>
sealed class RelocationFollower(PoolDomain domain, ActivationMaps maps, ActiveVolumes active, TimeProvider clock)
{
    /// <returns>Why this host may still use former extents of a volume; null when it does not.</returns>
    public async Task<string?> FollowAsync()
    {
        using var turn = await active.Changing.EnterAsync();
        try
        {
            var view = await LunReader.SettledViewAsync(domain, clock);
            foreach (var there in active.All)
            {
                await FollowAsync(there, view.Group);
            }
            // R44: the kernel may map a volume that this node does not serve.
            var unserved = (await maps.ReadOwnAsync()).Active().Where(entry => entry.Mode != ActivationMode.Working)
                .Select(entry => (int?)entry.Slot).Except(active.All.Select(there => (int?)there.Slot)).ToHashSet();
            return view.Volumes.FirstOrDefault(volume => unserved.Contains(volume.Tags.Slot)) is { } left
                ? $"volume {left.Name} is marked active there, but the node does not serve it. Deactivate it." : null;
        }
        catch (Refusal refused)
        {
            return refused.Message;
        }
    }

    /// <summary>
    /// Refuses a volume that is being relocated. A commit with an unknown outcome can take effect until the next takeover.
    /// </summary>
    public static void RefuseRelocating(VolumeGroup group, Guid volume)
    {
        if (IsDraining(group) && VolumeTags.CopyOf(volume, group.Epoch ?? 0) is var tag
            && group.LogicalVolumes.Any(lv => lv.Tags.Contains(tag)))
        {
            throw Refusal.Conflict($"volume {volume} is being moved to another LUN; try again in a moment.");
        }
    }

    public static bool IsDraining(VolumeGroup group) => group.PhysicalVolumes.Any(pv => !pv.IsAllocatable);

    /// <exception cref="Refusal">The volume's table differs from the metadata and cannot be replaced.</exception>
    public async Task FollowAsync(ActiveVolume there, VolumeGroup group)
    {
        var live = there.Export.Table;
        if (live.Seqno >= group.Seqno || group.Find($"{there.Volume}") is not { } lv)
        {
            return;
        }
        var isReduced = there.ReadOnly && lv.SizeBytes < live.AllocatedBytes;
        if (!isReduced && !IsDraining(group))
        {
            return;
        }
        var now = domain.Devices.Table(group, lv);
        // R51: a table that was loaded just before the reduction's commit still has the freed extents.
        if (isReduced && now.IsPrefixOf(live) && await there.Export.RelocateAsync(now))
        {
            return;
        }
        if (!live.IsPrefixOf(now) && (now.AllocatedBytes < live.AllocatedBytes
            || !await there.Export.RelocateAsync(new SegmentTable(now.Locate(0, live.AllocatedBytes), now.Epoch, now.Seqno))))
        {
            throw Refusal.Conflict($"volume {there.Volume} is in use with extents that differ from the metadata. Deactivate it.");
        }
    }
}
