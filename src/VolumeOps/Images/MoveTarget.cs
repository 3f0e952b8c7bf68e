using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>This SPM's own pool as the target of a move.</summary>
abstract class MoveTarget(ImageWork work)
{
    public abstract Guid Domain { get; }

    /// <inheritdoc cref="ILeavingChain.ExtentBytes"/>
    public abstract long ExtentBytes { get; }

    /// <summary>A new volume's space reads as zeros.</summary>
    public virtual bool BeginsEmpty => false;

    public Func<bool> Holds => work.MayWrite;

    /// <summary>R1: throws unless the term is still in effect, so that a former SPM reports no result.</summary>
    public void Fenced(string volume) => work.Fenced(volume);

    public VolumeInfo? Find(Guid volume) => work.Find(volume);

    /// <summary>
    /// Prevents deletion of the volumes, and keeps a concurrent move from mistaking this move's copies for leftovers of a crash.
    /// </summary>
    public IDisposable Lock(IEnumerable<Guid> volumes) => work.Locks.Take(volumes);

    /// <inheritdoc cref="VolumeLocks.AwaitCopyTurnAsync"/>
    public Task<IDisposable> AwaitCopyTurnAsync(Guid template, CancellationToken stop) => work.Locks.AwaitCopyTurnAsync(template, stop);

    /// <summary>
    /// R46: checks the free space. Raw volumes that become sparse files are not counted, as their usage is unknown before the copy.
    /// </summary>
    public async Task RequireSpaceAsync(IReadOnlyList<MovedVolume> chain) => MaintenanceSpace.Require(
        await work.SpaceAsync(),
        chain.Where(volume => !BeginsEmpty || volume.Slot.Format == VolumeFormat.Cow)
            .Sum(volume => CowSizes.RoundUp(volume.AllocatedBytes, ExtentBytes)),
        $"volume {chain[0].Name} was not copied to the target domain");

    /// <summary>Prevents the deletion of a template until the volumes above it have arrived.</summary>
    public IDisposable KeepTemplate(Guid template)
    {
        var locked = work.Locks.Share([template]);
        if (work.Find(template) is { IsUsable: true, Slot.Role: VolumeRole.Shared })
        {
            return locked;
        }
        locked.Dispose();
        throw Refusal.Conflict($"the target domain does not have the template {template}. Try again.");
    }

    public abstract IReadOnlyList<VolumeSegment> Segments(string volume, IReadOnlyList<SegmentReply> segments);

    /// <summary>Creates and fills the copy, which is ILLEGAL and tagged with its source domain.</summary>
    public abstract Task ReceiveAsync(Guid from, MovedVolume volume, FillArrival fill, CancellationToken stop);

    /// <summary>Makes the copies usable. Except for a template, the originals must already have been removed from the source.</summary>
    public abstract Task<VolumeInfo> SettleAsync(IReadOnlyList<VolumeInfo> chain);

    /// <summary>
    /// Deletes the copies of an unfinished attempt. The source must still have the originals, so the copies were never used.
    /// </summary>
    public async Task RollBackAsync(Guid from, IReadOnlyList<MovedVolume> chain)
    {
        foreach (var volume in chain.Select(volume => work.Find(volume.Uuid)).OfType<VolumeInfo>())
        {
            if (volume.Tags.Initializing)
            {
                throw Refusal.Unavailable(
                    $"an incomplete copy of volume {volume.Name} from an earlier attempt is being deleted in the target domain. " +
                    "Try again in a moment; 'spm journal show' shows what the deletion is waiting for.");
            }
            if (volume.Tags.MovedFrom != from)
            {
                throw Refusal.Conflict(
                    $"the target domain already has a volume {volume.Name} ('{volume.Alias}'), which does not come from an earlier " +
                    "attempt at this move. It was not changed. A live move leaves a layer in both domains if another guest reads it. " +
                    "Compare 'spm disk list' of the two domains, and delete the copy that no disk or guest needs.");
            }
            await DeleteWithChildrenAsync(volume, from);
        }
    }

    /// <summary>Finds the unsettled copy of a chain from that domain, leaf first; null if there is none.</summary>
    public IReadOnlyList<VolumeInfo>? Arrived(Guid from, string reference) =>
        VolumeReference.Resolve(reference, work.Volumes.Where(volume => volume.Tags.MovedFrom == from)) switch
        {
            VolumeResolution.Found found when work.ChildrenOf(found.Volume).Count == 0 =>
                SnapshotList.WithoutTemplate(work.Chain(found.Volume)),
            VolumeResolution.Found found => throw Refusal.Conflict(
                $"volume {found.Volume.Name} was moved as part of a chain; specify the volume at the top of the chain."),
            VolumeResolution.Ambiguous several => throw Refusal.Invalid(several.Text + "."),
            _ => null,
        };

    protected abstract Task DeleteAsync(VolumeInfo volume);

    /// <summary>A merge or a revert since the earlier attempt leaves copies above this one that are no longer in the chain.</summary>
    async Task DeleteWithChildrenAsync(VolumeInfo volume, Guid from)
    {
        foreach (var child in work.ChildrenOf(volume).Where(child => child.Tags.MovedFrom == from))
        {
            using var locked = Lock([child.Uuid]);
            await DeleteWithChildrenAsync(child, from);
        }
        await DeleteAsync(work.Find(volume.Name));
    }
}
