using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>
/// The storage primitives that image operations need: exclusive access to volumes across all hosts, and metadata updates.
/// </summary>
/// <remarks>The operations are independent of the storage; each kind of pool implements these primitives.</remarks>
abstract class ImageWork(OperationJournal journal, PoolFence fence, IChoice choice)
{
    public VolumeLocks Locks { get; } = new();

    public Func<bool> MayWrite => fence.MayWrite;

    /// <summary>The allocation unit of thin volumes.</summary>
    public abstract long ExtentBytes { get; }

    public abstract SpaceTags Rules { get; }

    public Guid NewUuid() => RandomIdentity.Guid(choice);

    public abstract Task<PoolSpace> SpaceAsync();

    /// <summary>R46: cancels a copy when it reaches the reserve, on storage where writes allocate space without an extend.</summary>
    public virtual Task CopyAboveReserveAsync(Func<CancellationToken, Task> copy, CancellationToken stop) => copy(stop);

    /// <summary>The current state of all volumes in the domain.</summary>
    public abstract IReadOnlyList<VolumeInfo> Volumes { get; }

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    public abstract VolumeInfo Find(string reference);

    public abstract VolumeInfo? Find(Guid volume);

    /// <summary>Rereads a volume's metadata, because the cached copy may be older than the storage.</summary>
    public abstract Task RefreshAsync(VolumeInfo volume);

    /// <summary>
    /// R10, R13: until the result is disposed, no host can activate the volumes and see a partial change, and a successor cannot reallocate
    /// their space.
    /// </summary>
    /// <exception cref="Refusal">A host is using one of the volumes.</exception>
    public abstract Task<IAsyncDisposable> HoldAsync(IReadOnlyList<VolumeInfo> volumes);

    /// <summary>
    /// The ids of the hosts that may have the volume active. This is advisory; only <see cref="HoldAsync"/> keeps them out.
    /// </summary>
    public abstract Task<IReadOnlyList<int>> UsersAsync(VolumeInfo volume);

    public abstract ImageLayer Layer(VolumeInfo volume);

    /// <summary>G8: describes a chain that no host can write at the moment. Equal descriptions prove equal contents.</summary>
    /// <returns>Null if the storage offers no such proof.</returns>
    public virtual Task<string?> VersionAsync(IReadOnlyList<VolumeInfo> chain) => Task.FromResult<string?>(null);

    /// <summary>Changes the <see cref="VersionAsync"/> of a held volume, where writing to it does not.</summary>
    public virtual Task RenewVersionAsync(VolumeInfo volume) => Task.CompletedTask;

    /// <exception cref="Refusal">Another program has put an overlay on the volume, and that overlay has the newer data.</exception>
    public virtual Task RefuseCoveredAsync(VolumeInfo volume) => Task.CompletedTask;

    /// <summary>Rejects truncated images. Call it before copying data, because the copy of such an image would look intact.</summary>
    public async Task RefuseTruncatedAsync(IEnumerable<VolumeInfo> volumes)
    {
        foreach (var volume in volumes)
        {
            if (await TruncationAsync(volume) is { } fault)
            {
                throw Refusal.Damaged($"volume {volume.Name} cannot be read: {fault}.");
            }
        }
    }

    /// <inheritdoc cref="VolumeHeader.TruncationAsync"/>
    protected abstract Task<string?> TruncationAsync(VolumeInfo volume);

    /// <summary>The <see cref="RawSize"/> of a raw volume; null if its data is missing.</summary>
    public abstract Task<long?> RawCapacityAsync(VolumeInfo volume);

    /// <summary>The size that a guest sees of a new raw disk with this capacity.</summary>
    public virtual long RawBytes(long capacityBytes) => capacityBytes;

    /// <summary>Enlarges a held raw volume with zeros. The capacity is recorded last, so an interrupted call can be repeated.</summary>
    public abstract Task<VolumeInfo> GrowRawAsync(VolumeInfo volume, long capacityBytes);

    /// <summary>Counts an operation against the over-commit limit. Dispose of the result once the metadata reflects its outcome.</summary>
    /// <param name="what">What is not done, such as "volume X was not created".</param>
    /// <exception cref="Refusal">The limit does not allow it.</exception>
    public abstract IDisposable Promise(SpacePromise promise, string what);

    /// <summary>Updates the volume's slot with one atomic write.</summary>
    public abstract Task<VolumeInfo> WriteSlotAsync(VolumeInfo volume, Func<VolumeSlot, VolumeSlot> change);

    /// <summary>Extends the volume for maintenance, which may not use the reserve (R46).</summary>
    /// <param name="bytes">The new absolute size.</param>
    public abstract Task ExtendAsync(VolumeInfo volume, long bytes);

    /// <summary>Shrinks the volume, and frees the space beyond the new size.</summary>
    /// <param name="bytes">The new absolute size.</param>
    public abstract Task ReduceAsync(VolumeInfo volume, long bytes);

    /// <summary>Whether thin volumes get their space before it is written to, and so can have unused space at their end.</summary>
    public virtual bool AllocatesAhead => false;

    /// <summary>
    /// R51: frees the unused space of a volume that hosts may be reading. The caller has locked it, and ensures that no host can start
    /// writing to it: the volume is held, or is a parent or template that no unfinished live operation involves.
    /// </summary>
    /// <exception cref="Refusal">The volume keeps its size.</exception>
    public virtual Task ReduceReadOnlyAsync(VolumeInfo volume) => Task.CompletedTask;

    /// <summary>Like <see cref="ReduceReadOnlyAsync"/>, but only logs why the volume keeps its size.</summary>
    public virtual Task TryReduceReadOnlyAsync(VolumeInfo volume) => Task.CompletedTask;

    /// <summary>Records a new parent for the volume. The caller ensures that the disk's contents stay the same.</summary>
    public abstract Task<VolumeInfo> SetParentAsync(VolumeInfo volume, Guid parent);

    /// <summary>
    /// Marks a volume as half merged: it contains part of <paramref name="of"/>, and is consistent only when read through that volume. Null
    /// clears the mark.
    /// </summary>
    public abstract Task MarkPartAsync(VolumeInfo volume, Guid? of);

    public abstract Task DeleteAsync(VolumeInfo volume);

    /// <summary>
    /// Journals a multi-step operation, so that a successor can recover it. The caller must finally call <see cref="Leave"/>.
    /// </summary>
    public abstract Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, VolumeInfo volume, long toBytes = 0);

    public void End(JournalRecord.Begun operation, OperationOutcome outcome) =>
        journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));

    /// <summary>R24: records that a guest's task took effect, so that its request is not executed again for the stopped disk.</summary>
    public void Remember(ulong operation, Guid volume) => journal.Keep(RequestMemory.NoteOf(RequestId.OfOperation(operation), volume));

    public bool Remembers(ulong operation) => journal.Find(RequestId.OfOperation(operation)).Answer is not null;

    /// <summary>Hands the operation, if it is still open, to the recovery of this SPM or the next.</summary>
    public void Leave(JournalRecord.Begun operation) => journal.Leave(operation);

    /// <summary>A volume and everything below it, leaf first.</summary>
    public IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume) => ImageChain.Of(volume, Find) switch
    {
        ImageChain.Whole whole => [.. whole.Volumes],
        ImageChain.Broken broken => throw Refusal.Conflict($"volume {volume.Name}: {broken.Text}."),
        _ => throw new InvalidOperationException("a closed set of chains"),
    };

    public IReadOnlyList<VolumeInfo> ChildrenOf(VolumeInfo volume) => ImageChain.ChildrenOf(volume.Uuid, Volumes);

    /// <summary>
    /// R1, R13: throws "outcome unknown" if the fence is closed. Call it before a write between commits, and after the last one.
    /// </summary>
    public void Fenced(string volume)
    {
        if (!fence.MayWrite())
        {
            throw Refusal.Unknown(
                $"this host stopped being SPM ({fence.ClosedBecause ?? "its deadline passed"}) during an operation on volume {volume}. " +
                "It is safe to retry; the current SPM will complete the operation.");
        }
    }

    /// <summary>
    /// Locks a volume that is being deleted, and its parent unless that is a template. A concurrent copy or overlay of the parent would
    /// assume that it has a child, and is therefore read-only.
    /// </summary>
    public IDisposable LockLeaving(VolumeInfo volume) =>
        Locks.Take(Find(volume.Parent) is { } parent && parent.Slot?.Role != VolumeRole.Shared ? [volume.Uuid, parent.Uuid] : [volume.Uuid]);

    public bool IsMerging(VolumeInfo volume) => journal.Open.Any(operation => operation.Kind == OperationKind.Merge && operation.Volume == volume.Uuid);

    /// <summary>Whether an operation that is open in the journal involves the volume, including as the target of a merge.</summary>
    public bool IsInUse(VolumeInfo volume) => journal.Open.Any(operation =>
        operation.Volume == volume.Uuid || (operation.Kind == OperationKind.Merge && Find(operation.Volume)?.Parent == volume.Uuid));

    /// <summary>Checks the request's expected generation, if any. The check is conclusive only while the volume is locked.</summary>
    public static VolumeInfo Expect(VolumeInfo volume, int? generation) => generation is null || volume.Slot?.Generation == generation
        ? volume
        : throw Refusal.Conflict(
            $"volume {volume.Name} has generation {volume.Slot?.Generation.ToString() ?? "?"}, not {generation}: it was changed in the " +
            "meantime, or this request has already been executed. Check the volume, then use its current generation.");

    /// <summary>Increments the generation if the request specified one, so that a repeated request fails its check.</summary>
    public static VolumeSlot Raise(VolumeSlot slot, int? expected) => expected is null ? slot : slot.WithNextGeneration();

    public static VolumeInfo Usable(VolumeInfo volume, string what) => LiveMarks.Unmarked(volume, what).IsUsable
        ? volume
        : throw Refusal.Conflict($"volume {volume.Name} {what}: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");

    /// <summary>
    /// Checks before an operation starts that the updated slot will fit. An earlier release may have accepted a description that leaves no
    /// room.
    /// </summary>
    /// <param name="change">The update that the operation will apply to the slot.</param>
    public static void RefuseOverfull(VolumeInfo volume, string what, Func<VolumeSlot, VolumeSlot> change)
    {
        if (volume.Slot is { } slot)
        {
            RefuseOverfull(volume.Name, slot, what, change);
        }
    }

    public static void RefuseOverfull(string volume, VolumeSlot slot, string what, Func<VolumeSlot, VolumeSlot> change)
    {
        if (change(slot).Write(new byte[SlotGeometry.TextBytes]) is var error && error != SlotError.None)
        {
            throw Refusal.Conflict(
                $"volume {volume} {what}: its updated metadata would not fit in its slot ({Explanation.Of(error, "")}). " +
                $"Give it a shorter name with 'spm volume rename {Shell.Word(volume)} NAME', then try again. Nothing was changed.");
        }
    }

    /// <summary>Rejects a half-merged volume, which is valid only as a backing layer and cannot be used by itself.</summary>
    public static VolumeInfo Alone(VolumeInfo volume, string what) => volume.WhyNotAlone is { } why
        ? throw Refusal.Conflict($"volume {volume.Name} {what}: {why}.")
        : volume;

    /// <param name="chain">The chain, top first.</param>
    /// <exception cref="Refusal">The chain has the maximum length, or its top is flat.</exception>
    public static void RefuseLongest(IReadOnlyList<VolumeInfo> chain, string what)
    {
        NotFlat(chain[0], what);
        if (chain.Count >= ImageChain.LongestChain)
        {
            throw Refusal.Conflict(
                $"volume {chain[0].Name} {what}: its chain has {chain.Count} volumes, which is the maximum. Delete some snapshots.");
        }
    }

    public static VolumeInfo NotFlat(VolumeInfo volume, string what) => volume.Slot?.IsFlat() != true ? volume : throw Refusal.Conflict(
        $"volume {volume.Name} {what}: it is flat, and belongs to a manager such as Proxmox VE. "
        + "Use that manager, or make an ordinary copy with 'spm volume create --from'.");

    public static VolumeInfo Cow(VolumeInfo volume, string what) => volume.Slot is { Format: VolumeFormat.Cow }
        ? volume
        : throw Refusal.Conflict($"volume {volume.Name} {what}: it is raw, and a raw volume always occupies its full virtual size.");
}
