using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>A batch of changes to one group that becomes one commit. Not thread-safe.</summary>
/// <remarks>
/// An edit rebuilds only the volume that it changes; the other volumes, the free space and the name index are shared with the original
/// group. A failed edit leaves the draft unchanged.
/// </remarks>
public sealed partial class VolumeGroupDraft
{
    private readonly Dictionary<int, LogicalVolume?> changes = [];
    private readonly int firstNewOrdinal;
    private int nextOrdinal;
    private NameIndex byName;
    private ImmutableArray<string> tags;
    private FreeSpace free;
    private long blockBytes;
    private ImmutableHashSet<LvmUuid>? ids;
    private bool omitsEpoch;

    /// <param name="isSeen">Restricts allocation to these physical volumes; null for all allocatable ones.</param>
    public VolumeGroupDraft(VolumeGroup from, Func<PhysicalVolume, bool>? isSeen = null)
    {
        From = from;
        pvs = from.PhysicalVolumes;
        this.isSeen = isSeen;
        byName = from.Interior.ByName;
        free = from.Interior.Free.Offering(Offered(null));
        blockBytes = from.Interior.BlockBytes;
        ids = from.Interior.Ids;
        tags = from.Tags;
        owner = GroupOwner.Of(from);
        nextOrdinal = firstNewOrdinal = from.LogicalVolumes.IsEmpty ? 0 : from.LogicalVolumes[^1].Text.Ordinal + 1;
    }

    /// <summary>The group this batch changes.</summary>
    public VolumeGroup From { get; }

    public bool HasChanges =>
        changes.Count > 0 || !leaving.IsEmpty || tags != From.Tags || pvs != From.PhysicalVolumes || owner != GroupOwner.Of(From);

    /// <summary>The changed volumes, with removals first. Before is null for a new volume, and After for a removed one.</summary>
    public IEnumerable<(LogicalVolume? Before, LogicalVolume? After)> Changes => changes
        .Select(change => (Before: BeforeOf(change.Key), After: change.Value))
        .Where(change => change.Before is not null || change.After is not null)
        .OrderBy(change => change.After is not null);

    public long FreeExtents => free.AllocatableExtents;

    public ImmutableArray<string> Tags => tags;

    /// <summary>The free extents that may be allocated, in order, from this one on.</summary>
    public IEnumerable<ExtentRun> FreeRunsFrom(int pvIndex, long extent) => free.AllocatableFrom(pvIndex, extent);

    /// <summary>The volume with the draft's changes; null if it does not exist.</summary>
    public LogicalVolume? Find(string name) => byName.Find(name);

    /// <summary>Creates a linear, visible, writable volume.</summary>
    /// <param name="extents">At least 1.</param>
    /// <param name="createdAt">The creation time, which is truncated to seconds.</param>
    /// <param name="placement">Allocate one contiguous run at this position; the result is NoSpace if it is not free.</param>
    /// <param name="alsoSeen">Restricts allocation to the physical volumes that the volume's host can see; null for no restriction.</param>
    public EditOutcome CreateLinear(
        string name, LvmUuid id, long extents, IEnumerable<string> tags, DateTimeOffset createdAt, string host, Placement? placement = null,
        Func<PhysicalVolume, bool>? alsoSeen = null)
    {
        var wanted = tags.Distinct().ToImmutableArray();
        var problem = From.WriteRefusal ?? GroupRules.NewVolumeNameProblem(From.Name, name)
            ?? GroupRules.TagsProblem(wanted) ?? SizeProblem(extents);
        if (problem is not null)
        {
            return new EditOutcome.Refused(problem);
        }
        if (Find(name) is not null)
        {
            return new EditOutcome.Exists(name);
        }
        if (id.IsEmpty || !IsNew(id))
        {
            return new EditOutcome.Refused($"another volume has the uuid {id}, or it is empty; use a new one");
        }
        if (Uncountable() is { } refused)
        {
            return refused;
        }
        var given = alsoSeen is null ? free : free.Offering(Offered(alsoSeen));
        var runs = placement is { } place
            ? ExtentAllocator.PlanAt(given, extents, place, out var after)
            : ExtentAllocator.Plan(given, extents, null, IsVolumeEnd, out after);
        if (runs is null)
        {
            return new EditOutcome.NoSpace(
                extents, placement is { } at ? given.AllocatableAt(at.PvIndex, at.StartExtent) : given.AllocatableExtents);
        }
        var volume = NewLinearVolume.Create(
            From.ExtentSizeBytes, owner.IsLocked, pvs, name, id, runs, wanted, createdAt, host, nextOrdinal);
        if (RefuseText(null, volume) is { } full)
        {
            return full;
        }
        ids = ids!.Add(id);
        free = alsoSeen is null ? after : after.Offering(Offered(null));
        nextOrdinal++;
        Put(null, volume);
        return new EditOutcome.Done(extents);
    }

    /// <param name="newExtentCount">The new total size, so the request is idempotent.</param>
    /// <param name="alsoSeen">Restricts allocation to the physical volumes that the volume's host can see; null for no restriction.</param>
    /// <param name="isForGuest">A running guest needs the space, so the extend may use the last of the <see cref="Room"/>.</param>
    public EditOutcome Extend(string name, long newExtentCount, Func<PhysicalVolume, bool>? alsoSeen = null, bool isForGuest = false)
    {
        if (Changeable(name, out var volume) is { } refused)
        {
            return refused;
        }
        if (newExtentCount <= volume.ExtentCount)
        {
            return new EditOutcome.AlreadyThere(volume.ExtentCount);
        }
        if (SizeProblem(newExtentCount) is { } problem)
        {
            return new EditOutcome.Refused(problem);
        }
        if (Uncountable() is { } uncountable)
        {
            return uncountable;
        }
        var needed = newExtentCount - volume.ExtentCount;
        // Guests wait for extends, so filter the free space only if the request restricts the devices.
        var given = alsoSeen is null ? free : free.Offering(Offered(alsoSeen));
        if (ExtentAllocator.Plan(given, needed, EndOf(volume), IsVolumeEnd, out var after) is not { } runs)
        {
            return new EditOutcome.NoSpace(needed, given.AllocatableExtents);
        }
        var grown = LogicalVolumeEdit.Grown(volume, runs, pvs, From.ExtentSizeBytes);
        if (RefuseText(volume, grown, isForGuest) is { } full)
        {
            return full;
        }
        free = alsoSeen is null ? after : after.Offering(Offered(null));
        Put(volume, grown);
        return new EditOutcome.Done(newExtentCount);
    }

    /// <summary>Appends exactly these extents to a volume, creating it if necessary, as for a journal replay (R6b).</summary>
    /// <param name="tags">The tags, used only if the volume is created.</param>
    public EditOutcome Give(string name, LvmUuid id, IReadOnlyList<ExtentRun> runs, IEnumerable<string> tags, DateTimeOffset createdAt, string host)
    {
        var there = Find(name);
        if (From.WriteRefusal is { } refusal)
        {
            return new EditOutcome.Refused(refusal);
        }
        var canTakeExtents = there is null
            ? GroupRules.NewVolumeNameProblem(From.Name, name) is null && !id.IsEmpty && IsNew(id)
            : there.EditRefusal is null && there.Uuid == id;
        if (!canTakeExtents)
        {
            return new EditOutcome.Refused(
                $"extents cannot be allocated to volume '{name}' ({id}): another volume has the same name or uuid, or this program " +
                "cannot modify its type");
        }
        var (wanted, after) = (tags.Distinct().ToImmutableArray(), free);
        foreach (var run in runs)
        {
            if (run.PvIndex < 0 || run.PvIndex >= pvs.Length || run.Length < 1
                || ExtentAllocator.PlanAt(after, run.Length, new Placement(run.PvIndex, run.Start), out after) is null)
            {
                return new EditOutcome.NoSpace(run.Length, 0);
            }
        }
        if (runs.Count == 0 || GroupRules.TagsProblem(wanted) is not null)
        {
            return new EditOutcome.Refused($"volume '{name}': no extents were specified, or it has tags that LVM does not allow");
        }
        var next = there is null
            ? NewLinearVolume.Create(From.ExtentSizeBytes, owner.IsLocked, pvs, name, id, [.. runs], wanted, createdAt, host, nextOrdinal)
            : LogicalVolumeEdit.Grown(there, [.. runs], pvs, From.ExtentSizeBytes);
        if (RefuseText(there, next) is { } full)
        {
            return full;
        }
        nextOrdinal += there is null ? 1 : 0;
        ids = there is null ? ids!.Add(id) : ids;
        free = after;
        Put(there, next);
        return new EditOutcome.Done(next.ExtentCount);
    }

    /// <param name="newExtentCount">
    /// The new total size, at least 1; extents beyond it are freed. A volume that is no larger gives AlreadyThere.
    /// </param>
    public EditOutcome Reduce(string name, long newExtentCount)
    {
        if (Changeable(name, out var volume) is { } refused)
        {
            return refused;
        }
        if (newExtentCount < 1)
        {
            return new EditOutcome.Refused($"a volume must have at least 1 extent, not {newExtentCount}; remove it instead");
        }
        if (newExtentCount >= volume.ExtentCount)
        {
            return new EditOutcome.AlreadyThere(volume.ExtentCount);
        }
        var cut = LogicalVolumeEdit.Cut(volume, newExtentCount, From.ExtentSizeBytes);
        foreach (var segment in volume.Segments)
        {
            var kept = Math.Clamp(newExtentCount - segment.StartExtent, 0, segment.ExtentCount);
            if (kept < segment.ExtentCount)
            {
                free = free.Release(new ExtentRun(segment.Areas[0].PvIndex, segment.Areas[0].StartExtent + kept, segment.ExtentCount - kept));
            }
        }
        Put(volume, cut);
        return new EditOutcome.Done(newExtentCount);
    }

    public EditOutcome Remove(string name)
    {
        if (Changeable(name, out var volume) is { } refused)
        {
            return refused;
        }
        var lead = volume.Text.Block.Span;
        if (lead[..lead.IndexOf((byte)'{')].IndexOf((byte)'=') >= 0)
        {
            return new EditOutcome.Refused($"the metadata text has unknown keys before volume '{name}', which would be lost; remove the volume with lvm2");
        }
        foreach (var segment in volume.Segments)
        {
            free = free.Release(new ExtentRun(segment.Areas[0].PvIndex, segment.Areas[0].StartExtent, segment.ExtentCount));
        }
        ids = ids?.Remove(volume.Uuid);
        Put(volume, null);
        return new EditOutcome.Done(0);
    }

    /// <summary>Replaces one set of a volume's tags with another, and keeps all other tags.</summary>
    public EditOutcome ReplaceTags(string name, IReadOnlyCollection<string> before, IReadOnlyCollection<string> after) =>
        ChangeTags(name, before.Except(after), after.Except(before));

    /// <summary>Removes and adds tags of a volume. Returns AlreadyThere if nothing changes.</summary>
    public EditOutcome ChangeTags(string name, IEnumerable<string> remove, IEnumerable<string> add)
    {
        if (Changeable(name, out var volume) is { } refused)
        {
            return refused;
        }
        var next = TagSet.Change(volume.Tags, remove, add);
        if (GroupRules.TagsProblem(next) is { } problem)
        {
            return new EditOutcome.Refused(problem);
        }
        if (next.SequenceEqual(volume.Tags))
        {
            return new EditOutcome.AlreadyThere(volume.ExtentCount);
        }
        Put(volume, LogicalVolumeEdit.WithTags(volume, next));
        return new EditOutcome.Done(volume.ExtentCount);
    }

    /// <summary>Replaces one set of the group's tags with another, and keeps all other tags.</summary>
    public EditOutcome ReplaceVgTags(IReadOnlyCollection<string> before, IReadOnlyCollection<string> after) =>
        ChangeVgTags(before.Except(after), after.Except(before));

    /// <summary>
    /// Removes and adds tags of the group, except the epoch tag, which the commit sets. Returns AlreadyThere if nothing changes.
    /// </summary>
    public EditOutcome ChangeVgTags(IEnumerable<string> remove, IEnumerable<string> add)
    {
        var next = TagSet.Change(tags, remove, add);
        if ((From.WriteRefusal ?? GroupRules.TagsProblem(next)) is { } problem)
        {
            return new EditOutcome.Refused(problem);
        }
        if (!next.Where(EpochTag.Is).SequenceEqual(tags.Where(EpochTag.Is)))
        {
            return new EditOutcome.Refused(
                $"tags that begin with {VolumeGroup.EpochTagPrefix} are written by the commit itself; omit them");
        }
        if (next.SequenceEqual(tags))
        {
            return new EditOutcome.AlreadyThere(0);
        }
        tags = next;
        return new EditOutcome.Done(0);
    }

    /// <summary>
    /// Omits the epoch tag and the tripwire key, as if ovirt-spm had never written the group. No commit may follow this one.
    /// </summary>
    public void LeaveToOthers() => omitsEpoch = true;

    /// <summary>Builds the group with the draft's changes and the given commit's seqno and epoch.</summary>
    /// <exception cref="InvalidOperationException">The group must not be written, see <see cref="VolumeGroup.WriteRefusal"/>.</exception>
    public VolumeGroup Build(uint seqno, ulong epoch, DateTimeOffset when, string description, string host)
    {
        if (From.WriteRefusal is { } refusal)
        {
            throw new InvalidOperationException(refusal);
        }
        var stamped = omitsEpoch ? [.. tags.Where(tag => !EpochTag.Is(tag))]
            : tags.Contains(EpochTag.For(epoch)) && tags.Count(EpochTag.Is) == 1 ? tags
            : [.. tags.Where(tag => !EpochTag.Is(tag)), EpochTag.For(epoch)];
        var trailer = TrailerText.Format(when, description, host, From.Interior.Skeleton.ForeignTrailer.Span);
        var owned = SkeletonEdit.Own(From.Interior.Skeleton, GroupOwner.Of(From), owner);
        var grown = SkeletonEdit.Add(SkeletonEdit.Change(owned, From.PhysicalVolumes, pvs, leaving), pvs[From.PhysicalVolumes.Length..]);
        var skeleton = SkeletonEdit.Stamp(grown, seqno, stamped == From.Tags ? null : stamped, omitsEpoch ? null : epoch, trailer);
        var built = new VolumeGroup(
            From.Interior with { Skeleton = skeleton, ByName = byName, Free = free, BlockBytes = blockBytes, Ids = ids })
        {
            Name = From.Name,
            Uuid = From.Uuid,
            Seqno = seqno,
            ExtentSizeBytes = From.ExtentSizeBytes,
            Status = owner.Status,
            Flags = owner.Flags,
            SystemId = owner.SystemId,
            Tags = stamped,
            PhysicalVolumes = pvs,
            LogicalVolumes = changes.Count == 0 ? From.LogicalVolumes : VolumeList.Apply(From.LogicalVolumes, changes, firstNewOrdinal, nextOrdinal),
            Epoch = omitsEpoch ? null : epoch,
            HasTripwire = !omitsEpoch,
            WriteRefusal = null,
            Description = description,
            WriterHost = host,
        };
        return leaving.IsEmpty ? built : Reparsed(built);
    }

    private LogicalVolume? BeforeOf(int ordinal)
    {
        if (ordinal >= firstNewOrdinal)
        {
            return null;
        }
        var (low, high) = (0, From.LogicalVolumes.Length - 1);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = From.LogicalVolumes[middle].Text.Ordinal < ordinal ? (middle + 1, high) : (low, middle);
        }
        return From.LogicalVolumes[low];
    }

    private EditOutcome? Changeable(string name, out LogicalVolume volume)
    {
        volume = Find(name)!;
        return From.WriteRefusal is { } refusal ? new EditOutcome.Refused(refusal)
            : volume is null ? new EditOutcome.NotFound(name)
            : volume.EditRefusal is { } own ? new EditOutcome.Refused(own)
            : null;
    }

    private EditOutcome? Uncountable() => From.Interior.UncountableVolume is { } volume
        ? new EditOutcome.Refused(
            $"volume '{volume}' uses extents in an unsupported way, so the free extents cannot be determined; use lvm2")
        : null;

    private bool IsNew(LvmUuid id)
    {
        // The set is built at the first creation, and then carried from commit to commit.
        ids ??= [.. From.LogicalVolumes.Select(volume => volume.Uuid), .. changes.Values.OfType<LogicalVolume>().Select(volume => volume.Uuid)];
        return !ids.Contains(id);
    }

    private void Put(LogicalVolume? before, LogicalVolume? after)
    {
        var known = after ?? before!;
        changes[known.Text.Ordinal] = after;
        blockBytes += (after?.Text.Block.Length ?? 0) - (before?.Text.Block.Length ?? 0);
        byName = byName.With(known.Name, after);
        MoveEnd(before, after);
    }

    private string? SizeProblem(long extents) =>
        extents is < 1 or > uint.MaxValue || extents > long.MaxValue / From.ExtentSizeBytes
            ? $"a volume must have 1 to {uint.MaxValue} extents, not {extents}"
            : null;
}
