using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Enforces the reserve and the over-commit limit. Both are stored as volume group tags, so every SPM applies the same values.
/// </summary>
sealed class SpaceRules(VolumeTable volumes)
{
    readonly SpacePromises promises = new();

    /// <summary>Refuses an allocation that would use reserved space. Call it within the commit, where requests are serialized.</summary>
    /// <remarks>An earlier check alone could admit two requests for the same free space.</remarks>
    /// <param name="extents">The volume's total size after the allocation.</param>
    /// <returns>Null if the reserve permits the allocation.</returns>
    public static EditOutcome? Refuse(VolumeGroupDraft draft, string name, long extents, SpaceUse use)
    {
        var more = extents - (draft.Find(name)?.ExtentCount ?? 0);
        if (use == SpaceUse.Guest || more <= 0)
        {
            return null;
        }
        var floor = FloorExtents(draft, use);
        var aboveReserve = draft.FreeExtents - floor;
        return floor > 0 && aboveReserve < more
            ? new EditOutcome.NoSpace(more, Math.Max(0, aboveReserve), Math.Min(floor, draft.FreeExtents))
            : null;
    }

    /// <summary>R46: while guests run, an allocation in bulk leaves them the same margin as maintenance.</summary>
    /// <returns>The use that applies in place of the given one.</returns>
    public async Task<SpaceUse> InBulkAsync(SpaceUse use, ActivationMaps maps)
    {
        var group = volumes.Group;
        var space = new PoolSpace(SizeBytes(group), FreeBytes: 0, PromisedBytes: 0, SpaceTags.Parse(group.Tags), group.ExtentSizeBytes);
        return space.MarginBytes > 0 && (await maps.ReadAllAsync()).HasWriters ? SpaceUse.Maintenance : use;
    }

    /// <summary>R46: how many extents maintenance may take in this commit.</summary>
    public static long MaintenanceExtents(VolumeGroupDraft draft) =>
        Math.Max(0, draft.FreeExtents - FloorExtents(draft, SpaceUse.Maintenance));

    static long FloorExtents(VolumeGroupDraft draft, SpaceUse use) =>
        PoolSpace.Floor(use, SizeBytes(draft.From), SpaceTags.Parse(draft.Tags), draft.From.ExtentSizeBytes) / draft.From.ExtentSizeBytes;

    /// <summary>The size of the volume group without its special volumes.</summary>
    public static long SizeBytes(VolumeGroup group) =>
        (group.TotalExtents - SpecialVolumes.InCreationOrder.Sum(special => group.Find(special.Name)?.ExtentCount ?? 0)) * group.ExtentSizeBytes;

    public static PoolSpace Of(DomainView view) =>
        Of(view.Group, view.Domain.Devices, PromisedBytes(view, [])) with { HoldsOnlyVolumes = true };

    /// <summary>Counts only allocatable extents as free, which excludes those on devices that this host cannot see.</summary>
    public static PoolSpace Of(VolumeGroup group, DomainDevices devices, long promisedBytes = 0)
    {
        var given = devices.FreeExtents(group);
        return new(SizeBytes(group), given * group.ExtentSizeBytes, promisedBytes, SpaceTags.Parse(group.Tags), group.ExtentSizeBytes)
        {
            UnseenBytes = (group.FreeExtents - given) * group.ExtentSizeBytes,
        };
    }

    /// <inheritdoc cref="ImageWork.Promise"/>
    public IDisposable Promise(SpacePromise promise, string what) => promises.Add(promise, SpaceTags.Parse(volumes.Group.Tags), () =>
    {
        var view = volumes.View();
        return pending => Of(view.Group, view.Domain.Devices, PromisedBytes(view, pending));
    }, what);

    /// <summary>
    /// Sums the allocated sizes of parents, templates and volumes being deleted, and the maximum sizes of all other volumes.
    /// </summary>
    /// <remarks>This is not the sum of the virtual sizes: a thin volume may need 10% more than its virtual size.</remarks>
    static long PromisedBytes(DomainView view, IReadOnlyList<SpacePromise> pending) => SpacePromises.TotalBytes(view.Volumes,
        volume => volume.Tags.Removal == RemovalMark.None ? DomainView.MaximumBytes(volume, view.Group.ExtentSizeBytes) : 0, pending);
}
