namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>R43: moves one batch of a volume's extents off a LUN, while no host can write to the volume.</summary>
/// <remarks>
/// A volume moves from its end to its start. The journal can then describe each batch as a reduction and an extension that both
/// avoid the drained LUN (R6b).
/// </remarks>
sealed class VolumeRelocation(SpmTerm term, ActivationMaps maps, ImageWork work, ScratchExtents scratch)
{
    const long BatchBytes = 1L << 30;

    /// <returns>The bytes moved, or why the volume cannot be moved now.</returns>
    public async Task<(long Bytes, BlockedVolume? Blocked)> TryAsync(VolumeInfo volume, PhysicalVolume from)
    {
        var hasBegun = false;
        try
        {
            // Lock the parent too, because merging it rewrites this volume's header.
            using var locked = work.Locks.Share(new[] { volume.Uuid, volume.Parent }.Where(uuid => uuid != Guid.Empty));
            RefuseChanging(volume);
            if (await IsWrittenAsync(volume))
            {
                return (0, new BlockedVolume(volume.Name, $"volume {volume.Name} is active for writing.", IsWritten: true));
            }
            await using var hold = IsFrozen(volume) ? null : await work.HoldAsync([volume]);
            hasBegun = true;
            return (await MoveAsync(volume, from, isHeld: hold is not null), null);
        }
        catch (Refusal busy) when (!hasBegun && busy.Code is RefusalCode.Conflict or RefusalCode.NotFound)
        {
            return (0, new BlockedVolume(volume.Name, busy.Message));
        }
    }

    async Task<long> MoveAsync(VolumeInfo volume, PhysicalVolume from, bool isHeld)
    {
        var (group, devices, what) = (term.Volumes.Group, term.Domain.Devices, $"volume {volume.Name} was not moved");
        var lv = group.Find(volume.Name)!;
        var runs = lv.Runs.ToList();
        var at = runs.FindLastIndex(run => run.PvIndex == from.Index);
        if (at < 0)
        {
            throw Refusal.Conflict($"{what}: it has changed in the meantime; try again.");
        }
        var (table, extent, count) = (devices.Table(group, lv), group.ExtentSizeBytes, 0L);
        var wanted = Math.Min(runs[at].Length, Math.Max(1, BatchBytes / extent));
        await scratch.UseAsync(
            what, draft => Math.Min(wanted, SpaceRules.MaintenanceExtents(draft)) is > 0 and var extents
                ? Place(draft, extents, [.. runs.Skip(at + 1).Take(1)]) : [],
            async target =>
            {
                count = target[0].LengthBytes / extent;
                var source = table.FirstPiece((lv.Segments[at].EndExtent - count) * extent, count * extent);
                await ExtentCopy.RunAsync(
                    volume.Name, (offset, into) => source.Device.ReadAsync(source.DeviceOffsetBytes + offset, into).AsTask(),
                    [devices.Segment(volume.Name, target[0])], term.Fence.MayWrite, _ => { }, CancellationToken.None);
                if (!isHeld && (!IsFrozen(volume) || await IsWrittenAsync(volume)))
                {
                    throw Refusal.Conflict($"{what}: it has become writable in the meantime; try again.");
                }
            },
            // Check the capacity again, because extending a raw volume takes no volume lock.
            (draft, copy) => work.IsInUse(volume) || work.Find(volume.Uuid)?.Slot?.CapacityBytes != volume.Slot!.CapacityBytes
                ? new EditOutcome.Refused("it has changed in the meantime; try again.")
                : draft.Relocate(volume.Name, new ExtentRun(from.Index, runs[at].End - count, count), copy),
            VolumeTags.CopyOf(volume.Uuid, term.Fence.Epoch));
        return count > 0 ? count * extent
            : throw Refusal.NoSpace($"{what}: the other LUNs have no room above the reserve. Delete volumes or add a device.");
    }

    /// <summary>
    /// Chooses the target extents, if possible directly before the volume's following extents, so that the batches join into one segment.
    /// </summary>
    static ExtentRun[] Place(VolumeGroupDraft draft, long extents, ExtentRun[] following) =>
    [
        .. draft.FreeRunsFrom(0, 0)
            .OrderByDescending(run => (following.Any(next => next.PvIndex == run.PvIndex && next.Start == run.End), run.Length)).Take(1)
            .Select(run => run.Length <= extents ? run : new ExtentRun(run.PvIndex, run.End - extents, extents)),
    ];

    /// <summary>
    /// Whether the volume is a template or a parent, which no host activates for writing. The volume locks keep it in that state.
    /// </summary>
    bool IsFrozen(VolumeInfo volume) => volume.Slot!.Role == VolumeRole.Shared || work.ChildrenOf(volume).Count > 0;

    async Task<bool> IsWrittenAsync(VolumeInfo volume) =>
        (await maps.ReadAllAsync()).UsersOf(volume.Tags.Slot!.Value).Any(user => user.Use != SlotUse.ReadOnly);

    void RefuseChanging(VolumeInfo volume)
    {
        if (ImageWork.Usable(volume, "cannot be moved").Slot != work.Find(volume.Uuid)?.Slot
            || work.Volumes.Any(other => other.Tags.Image == volume.Tags.Image && (other.Mark is not null || work.IsInUse(other))))
        {
            throw Refusal.Conflict($"an operation on the disk of volume {volume.Name} has not completed; see 'spm task list'.");
        }
        if (term.Volumes.Group.Find(volume.Name)?.EditRefusal is { } why)
        {
            throw Refusal.Conflict($"volume {volume.Name} cannot be moved: {why}.");
        }
    }
}
