namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Enforces the reserve and the over-commit limit. Both are stored as volume group tags, so every SPM applies the same values.
/// </summary>
sealed class SpaceRules(VolumeTable volumes)
{
    readonly Dictionary<Guid, (long Bytes, Guid Parent)> underWay = [];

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

    /// <summary>R46: how many extents maintenance may take in this commit.</summary>
    public static long MaintenanceExtents(VolumeGroupDraft draft) =>
        Math.Max(0, draft.FreeExtents - FloorExtents(draft, SpaceUse.Maintenance));

    static long FloorExtents(VolumeGroupDraft draft, SpaceUse use) =>
        PoolSpace.Floor(use, SizeBytes(draft.From), SpaceTags.Parse(draft.Tags), draft.From.ExtentSizeBytes) / draft.From.ExtentSizeBytes;

    /// <summary>The size of the volume group without its special volumes.</summary>
    public static long SizeBytes(VolumeGroup group) =>
        (group.TotalExtents - SpecialVolumes.InCreationOrder.Sum(special => group.Find(special.Name)?.ExtentCount ?? 0)) * group.ExtentSizeBytes;

    public static PoolSpace Of(DomainView view) => Of(view.Group, view.Domain.Devices, PromisedBytes(view, new Dictionary<Guid, (long, Guid)>()));

    /// <summary>Counts only allocatable extents as free, which excludes those on devices that this host cannot see.</summary>
    public static PoolSpace Of(VolumeGroup group, DomainDevices devices, long promisedBytes = 0)
    {
        var given = devices.FreeExtents(group);
        return new(SizeBytes(group), given * group.ExtentSizeBytes, promisedBytes, SpaceTags.Parse(group.Tags), group.ExtentSizeBytes)
        {
            UnseenBytes = (group.FreeExtents - given) * group.ExtentSizeBytes,
        };
    }

    /// <summary>
    /// Counts a volume's future size against the over-commit limit. Dispose of the result once the metadata reflects that size.
    /// </summary>
    /// <param name="volume">The volume, which may have only one promise at a time.</param>
    /// <param name="bytes">The maximum total size that the volume may need.</param>
    /// <param name="parent">A volume that becomes read-only as a result, and so stops growing; empty for none.</param>
    /// <param name="what">What is not done, e.g. "volume X was not created".</param>
    /// <exception cref="Refusal">The pool's over-commit limit does not allow it.</exception>
    public IDisposable Promise(Guid volume, long bytes, Guid parent, string what)
    {
        var promise = new Promised(this, volume);
        if (SpaceTags.Parse(volumes.Group.Tags).OvercommitPercent is null)
        {
            return promise;
        }
        lock (underWay)
        {
            var view = volumes.View();
            var now = PromisedBytes(view, underWay);
            underWay[volume] = (bytes, parent);
            var then = Of(view.Group, view.Domain.Devices, PromisedBytes(view, underWay));
            if (then.PromiseLimitBytes is { } limit && then.PromisedBytes > limit && then.PromisedBytes > now)
            {
                underWay.Remove(volume);
                throw Refusal.NoSpace(
                    $"{what}: the volumes of this pool can grow to {SizeText.Format(now)}, or {SizeText.Format(then.PromisedBytes)} with " +
                    $"this change; an over-commit of {then.Rules.OvercommitPercent} % of {SizeText.Format(then.SizeBytes)} allows " +
                    $"{SizeText.Format(limit)}. Delete volumes, add a device, or raise the limit with 'spm domain set --overcommit'.");
            }
        }
        return promise;
    }

    /// <summary>
    /// Sums the allocated sizes of parents, templates and volumes being deleted, and the maximum sizes of all other volumes.
    /// </summary>
    /// <remarks>This is not the sum of the virtual sizes: a thin volume may need 10% more than its virtual size.</remarks>
    static long PromisedBytes(DomainView view, IReadOnlyDictionary<Guid, (long Bytes, Guid Parent)> underWay)
    {
        var parents = view.Volumes.Select(volume => volume.Parent).Concat(underWay.Values.Select(one => one.Parent)).ToHashSet();
        long Of(VolumeInfo volume)
        {
            var isFixed = parents.Contains(volume.Uuid) || volume.Slot?.Role == VolumeRole.Shared || volume.Tags.Removal != RemovalMark.None;
            var bytes = isFixed ? volume.AllocatedBytes : Math.Max(volume.AllocatedBytes, DomainView.MaximumBytes(volume, view.Group.ExtentSizeBytes));
            return underWay.TryGetValue(volume.Uuid, out var promised) ? Math.Max(bytes, promised.Bytes) : bytes;
        }
        var there = view.Volumes.Select(volume => volume.Uuid).ToHashSet();
        return view.Volumes.Sum(Of) + underWay.Where(one => !there.Contains(one.Key)).Sum(one => one.Value.Bytes);
    }

    sealed class Promised(SpaceRules owner, Guid volume) : IDisposable
    {
        public void Dispose()
        {
            lock (owner.underWay)
            {
                owner.underWay.Remove(volume);
            }
        }
    }
}
