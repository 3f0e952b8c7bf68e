using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>This SPM's own pool as the source of a move.</summary>
/// <param name="request">R24: the id under which the journal records the departure.</param>
abstract class MoveSource(ImageWork work, OperationJournal journal, RequestId? request) : IMoveSource
{
    public abstract Guid Domain { get; }

    /// <inheritdoc cref="ILeavingChain.ExtentBytes"/>
    protected abstract long ExtentBytes { get; }

    protected RequestId? Request => request;

    public Task<TaskReply?> RecallAsync(RequestId departure) => Task.FromResult(TaskRecall.Find(journal, departure, _ => null));

    /// <returns>Null if the volume does not exist, and the fence was still open after the lookup.</returns>
    public VolumeInfo? Find(string reference)
    {
        try
        {
            return work.Find(reference);
        }
        catch (Refusal unknown) when (unknown.Code == RefusalCode.NotFound)
        {
            // R1: only a valid SPM may report the volume as gone, because the target may then start using its copy.
            Fenced();
            return null;
        }
    }

    /// <exception cref="Refusal">The request names another domain, or the fence is closed.</exception>
    public bool Has(DepartureRequest request) => request.From == Domain
        ? Find(request.Volume) is not null
        : throw Refusal.Conflict($"this node serves domain {Domain}, not {request.From}: use a node of that domain.");

    /// <summary>
    /// Serves a volume to another domain until the copy is confirmed, and then removes it, unless <see cref="Departure.Stays"/>.
    /// </summary>
    /// <returns>The volume as it was before the removal.</returns>
    public async Task<VolumeReply> LeaveAsync(string reference, Departure departure, Func<VolumeInfo, VolumeReply> describe, CancellationToken stop)
    {
        if (departure.Stays)
        {
            await LendAsync(reference, lent => departure.RunAsync(lent, work.MayWrite, stop));
            return describe(work.Find(reference));
        }
        VolumeReply? left = null;
        var had = await DepartAsync(reference, async leaving =>
        {
            left = describe(work.Find(leaving.Volumes[0].Uuid)!) with { State = "moved" };
            await departure.RunAsync(leaving, work.MayWrite, stop);
        });
        return had ? left! : throw Refusal.NotFound($"volume {reference} has just been deleted.");
    }

    public static Task<VolumeReply> LeftBefore(Guid volume) => throw Refusal.Conflict(
        $"this request has already moved volume {volume} to another domain. Use a new request id.");

    public async Task<bool> DepartAsync(string reference, Func<ILeavingChain, Task> copy)
    {
        if (Find(reference) is not { } leaf)
        {
            return false;
        }
        await DiskIds.StoreAsync(leaf, work);
        await DepartAsync(Movable(work.Find(leaf.Name)), copy);
        return true;
    }

    public async Task LendAsync(string reference, Func<ILeavingChain, Task> copy)
    {
        await new ImageDrift(work).BeforeBaseAsync(reference);
        var origin = ImageOrigin.Copy(reference, work);
        await using var kept = await origin.KeepAsync(work);
        origin.Recheck(work);
        var chain = SnapshotList.WithoutTemplate(work.Chain(work.Find(origin.Chain[0].Name)));
        chain.ForEach(layer => ImageWork.Alone(layer, "cannot be copied"));
        List<IDisposable?> open = [];
        try
        {
            chain.ForEach(layer => open.Add(Open(layer)));
            await copy(new Leaving(this, await DescribeAsync(chain), chain));
        }
        finally
        {
            open.ForEach(layer => layer?.Dispose());
        }
    }

    /// <summary>
    /// R10, R13: the hold prevents activation from before the copy until the chain is marked for removal, which prevents it too.
    /// </summary>
    async Task DepartAsync(IReadOnlyList<VolumeInfo> chain, Func<ILeavingChain, Task> copy)
    {
        using var locked = work.Locks.Take(chain.Select(volume => volume.Uuid));
        PendingRemoval? removal = null;
        try
        {
            await using (await work.HoldAsync(chain))
            {
                var now = Movable(work.Find(chain[0].Name));
                if (!now.Select(volume => volume.Uuid).SequenceEqual(chain.Select(volume => volume.Uuid)))
                {
                    throw Refusal.Conflict($"the chain of volume {chain[0].Name} changed in the meantime; check it and try again.");
                }
                await work.RefuseCoveredAsync(now[0]);
                await RequireRemovableAsync(now);
                await DiskSeparation.OfCarriedAsync(now, work);
                await DiskSeparation.OfLeftBehindAsync(now, work);
                now = [.. now.Select(layer => work.Find(layer.Name))];
                now = [.. now.SkipLast(1), await new ImageDrift(work).FollowAsync(now[^1])];
                await copy(new Leaving(this, await DescribeAsync(now), now) { Departure = request });
                removal = await BeginRemovalAsync(now);
            }
            // The hold is released first, because the removal would mistake its map entries for an activation.
            await removal.RemoveAsync();
        }
        finally
        {
            removal?.End();
        }
        work.Fenced(chain[0].Name);
    }

    /// <summary>Returns the volume and its snapshots, after checking that no other volume depends on any of them.</summary>
    IReadOnlyList<VolumeInfo> Movable(VolumeInfo leaf)
    {
        ImageWork.NotFlat(leaf, "cannot be moved");
        var chain = SnapshotList.WithoutTemplate(work.Chain(ImageWork.Usable(leaf, "cannot be moved")));
        chain.ForEach(layer => GuestVolumeRules.Disk(layer));
        foreach (var (layer, above) in chain.Zip(chain.Prepend(null)))
        {
            // A half-merged volume cannot move, because its tags are not copied.
            ImageWork.Alone(ImageWork.Usable(layer, $"is a backing volume of {leaf.Name} and cannot be moved"), "cannot be moved");
            if (work.ChildrenOf(layer).FirstOrDefault(child => child.Uuid != above?.Uuid) is { } other)
            {
                throw Refusal.Conflict(above is null
                    ? $"volume {leaf.Name} cannot be moved: it is the parent of {other.Name}. Move the volume at the top of the chain; " +
                      "all volumes below it move with it."
                    : $"volume {leaf.Name} cannot be moved: {other.Name} also depends on {layer.Name}. " +
                      "Use 'spm volume export' and 'spm volume import', which flatten the chain into one disk.");
            }
        }
        return chain;
    }

    void Fenced()
    {
        if (!work.MayWrite())
        {
            throw Refusal.NotLeader("this host stopped being SPM of the source domain. The volume stays there; try again.");
        }
    }

    /// <summary>Refuses before the copy what <see cref="BeginRemovalAsync"/> would refuse after it.</summary>
    protected virtual Task RequireRemovableAsync(IReadOnlyList<VolumeInfo> chain) => Task.CompletedTask;

    /// <summary>Atomically commits the whole chain to removal. Called while the chain is held.</summary>
    protected abstract Task<PendingRemoval> BeginRemovalAsync(IReadOnlyList<VolumeInfo> chain);

    protected virtual Task<IReadOnlyList<MovedVolume>> DescribeAsync(IReadOnlyList<VolumeInfo> chain) => Task.FromResult<IReadOnlyList<MovedVolume>>([.. chain.Select(MovedVolume.Of)]);

    /// <summary>Makes a volume readable without holding it; null if the storage needs nothing for that.</summary>
    protected virtual IDisposable? Open(VolumeInfo volume) => null;

    /// <summary>The volume's layout, which is valid while the volume is held or open.</summary>
    protected abstract SegmentTable Table(VolumeInfo volume);

    /// <param name="RemoveAsync">Completes the removal after the hold is released.</param>
    /// <param name="End">Always called last, whether or not the removal succeeded.</param>
    protected sealed record PendingRemoval(Func<Task> RemoveAsync, Action End);

    sealed class Leaving(MoveSource source, IReadOnlyList<MovedVolume> volumes, IReadOnlyList<VolumeInfo> chain) : ILeavingChain
    {
        readonly Dictionary<Guid, SegmentTable> places = chain.ToDictionary(volume => volume.Uuid, source.Table);

        public RequestId? Departure { get; init; }

        public long ExtentBytes => source.ExtentBytes;

        public IReadOnlyList<MovedVolume> Volumes => volumes;

        /// <summary>Checks the fence after the read too: data read after the deadline may include part of another SPM's change.</summary>
        public async Task ReadAsync(Guid volume, long offsetBytes, Memory<byte> into)
        {
            source.Fenced();
            // A file's length need not be a multiple of FileUnitBytes, so pad the last unit with zeros.
            if (offsetBytes + into.Length - places[volume].AllocatedBytes is > 0 and < MovedVolume.FileUnitBytes and var beyond)
            {
                into[^(int)beyond..].Span.Clear();
                into = into[..^(int)beyond];
            }
            foreach (var piece in places[volume].Locate(offsetBytes, into.Length))
            {
                await piece.Device.ReadAsync(piece.DeviceOffsetBytes, into[..(int)piece.LengthBytes]);
                into = into[(int)piece.LengthBytes..];
            }
            source.Fenced();
        }
    }
}
