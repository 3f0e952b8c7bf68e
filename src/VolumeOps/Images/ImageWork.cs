using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats;
using OvirtSpm.Formats.Domain;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>What every piece of work on the content of volumes needs: to have them alone, on every host, and to write what came of it.</summary>
/// <remarks>The work itself is the same whatever volumes lie on; each kind of pool says here how it is done there.</remarks>
abstract class ImageWork(OperationJournal journal, PoolFence fence)
{
    public VolumeLocks Locks { get; } = new();

    public Func<bool> MayWrite => fence.MayWrite;

    /// <summary>Thin volumes have whole ones of these.</summary>
    public abstract long ExtentBytes { get; }

    public abstract SpaceTags Rules { get; }

    public abstract Task<PoolSpace> SpaceAsync();

    /// <summary>R46: cancels a copy at the reserve, on storage where it takes space without asking.</summary>
    public virtual Task CopyAboveReserveAsync(Func<CancellationToken, Task> copy, CancellationToken stop) => copy(stop);

    /// <summary>All of the domain as they are now.</summary>
    public abstract IReadOnlyList<VolumeInfo> Volumes { get; }

    /// <exception cref="Refusal">Unknown or ambiguous.</exception>
    public abstract VolumeInfo Find(string reference);

    public abstract VolumeInfo? Find(Guid volume);

    /// <summary>Reads again what is said of it: memory may be older than the storage.</summary>
    public abstract Task RefreshAsync(VolumeInfo volume);

    /// <summary>R10, R13: while it lasts no host begins to use any of them, nobody reads half of a change, and a successor gives none of their space away.</summary>
    /// <exception cref="Refusal">A host uses one of them.</exception>
    public abstract Task<IAsyncDisposable> HoldAsync(IReadOnlyList<VolumeInfo> volumes);

    /// <summary>Ids of the hosts that have it active, or may have. Only reads: <see cref="HoldAsync"/> decides.</summary>
    public abstract Task<IReadOnlyList<int>> UsersAsync(VolumeInfo volume);

    public abstract ImageLayer Layer(VolumeInfo volume);

    /// <exception cref="Refusal">Another program has put an overlay on it, which has the newer data.</exception>
    public virtual Task RefuseCoveredAsync(VolumeInfo volume) => Task.CompletedTask;

    /// <summary>Before data is copied: the copy of a truncated image would look intact.</summary>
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

    /// <summary>The size of a raw volume's disk by its storage; null where QEMU cannot change it.</summary>
    public virtual Task<long?> RawCapacityAsync(VolumeInfo volume) => Task.FromResult<long?>(null);
    /// <exception cref="Refusal">Over-commit does not allow that it may need so much.</exception>
    public abstract IDisposable Promise(Guid volume, long bytes, string what);

    /// <summary>Changes what is said of it: one write, which happens or not.</summary>
    public abstract Task<VolumeInfo> WriteSlotAsync(VolumeInfo volume, Func<VolumeSlot, VolumeSlot> change);

    /// <summary>Gives it more space for maintenance (R46).</summary>
    /// <param name="bytes">What it is to have then.</param>
    public abstract Task ExtendAsync(VolumeInfo volume, long bytes);

    /// <summary>Takes back what lies behind.</summary>
    /// <param name="bytes">What it is to have then.</param>
    public abstract Task ReduceAsync(VolumeInfo volume, long bytes);

    /// <summary>Another parent, with the same content.</summary>
    public abstract Task<VolumeInfo> NameParentAsync(VolumeInfo volume, Guid parent);

    /// <summary>Says that a volume holds a part of another one, and is right only when it is read through that one; null: no longer.</summary>
    public abstract Task MarkPartAsync(VolumeInfo volume, Guid? of);

    public abstract Task DeleteAsync(VolumeInfo volume);

    /// <summary>An operation of several steps: from here on a successor knows of it. The caller leaves it when it returns.</summary>
    public abstract Task<JournalRecord.Begun> BeginAsync(OperationKind kind, RequestId? request, VolumeInfo volume, long toBytes = 0);

    public void End(JournalRecord.Begun operation, OperationOutcome outcome) => journal.Later(new JournalRecord.Ended(operation.Operation, outcome));

    /// <summary>What has not ended by now is the recovery's: this SPM's or the next one's.</summary>
    public void Leave(JournalRecord.Begun operation) => journal.Leave(operation);

    /// <summary>A volume and everything below it, leaf first.</summary>
    public IReadOnlyList<VolumeInfo> Chain(VolumeInfo volume) => ImageChain.Of(volume, Find) switch
    {
        ImageChain.Whole whole => [.. whole.Volumes],
        ImageChain.Broken broken => throw Refusal.Conflict($"volume {volume.Name}: {broken.Text}."),
        _ => throw new InvalidOperationException("a closed set of chains"),
    };

    public IReadOnlyList<VolumeInfo> ChildrenOf(VolumeInfo volume) => ImageChain.ChildrenOf(volume.Uuid, Volumes);

    /// <summary>R1, R13: the fence is asked before writes between commits, and after the last one.</summary>
    public void Fenced(string volume)
    {
        if (!fence.MayWrite())
        {
            throw Refusal.Unknown(
                $"this host stopped being SPM ({fence.ClosedBecause ?? "its deadline passed"}) during an operation on volume {volume}. " +
                "It is safe to retry; the current SPM will complete the operation.");
        }
    }

    /// <summary>For a volume that goes: its parent, too, unless that is a template. Whatever is made from the parent now counts on its having
    /// a child, and so on nobody's writing it.</summary>
    public IDisposable LockLeaving(VolumeInfo volume) =>
        Locks.Take(Find(volume.Parent) is { } parent && parent.Slot?.Role != VolumeRole.Shared ? [volume.Uuid, parent.Uuid] : [volume.Uuid]);

    public bool IsMerging(VolumeInfo volume) => journal.Open.Any(operation => operation.Kind == OperationKind.Merge && operation.Volume == volume.Uuid);

    /// <summary>Something that a crash left open works on it, or will go on with it.</summary>
    public bool IsInUse(VolumeInfo volume) => journal.Open.Any(operation =>
        operation.Volume == volume.Uuid || (operation.Kind == OperationKind.Merge && Find(operation.Volume)?.Parent == volume.Uuid));

    /// <summary>The guarded-operation rule: asked under the locks, where nobody else changes the volume.</summary>
    public static VolumeInfo Expect(VolumeInfo volume, int? generation) => generation is null || volume.Slot?.Generation == generation
        ? volume
        : throw Refusal.Conflict(
            $"volume {volume.Name} has generation {volume.Slot?.Generation.ToString() ?? "?"}, not {generation}: it was changed in the " +
            "meantime, or this request has already been executed. Check the volume, then use its current generation.");

    /// <summary>Whoever named a generation is not done twice.</summary>
    public static VolumeSlot Raise(VolumeSlot slot, int? expected) => expected is null ? slot : slot.WithNextGeneration();

    public static VolumeInfo Usable(VolumeInfo volume, string what) => LiveMarks.Unmarked(volume, what).IsUsable
        ? volume
        : throw Refusal.Conflict($"volume {volume.Name} {what}: {string.Join("; ", volume.Problems.Select(p => p.Text))}.");

    /// <summary>Before anything else is changed: a description that a former version took may leave no room for what the slot has to say later.</summary>
    /// <param name="change">What the operation will write there.</param>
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
                $"Give it a shorter name with 'spm volume rename {volume} NAME', then try again. Nothing was changed.");
        }
    }

    /// <summary>Of what is read or written by itself, and not as a layer below another one.</summary>
    public static VolumeInfo Alone(VolumeInfo volume, string what) => volume.WhyNotAlone is { } why
        ? throw Refusal.Conflict($"volume {volume.Name} {what}: {why}.")
        : volume;

    /// <param name="chain">Top first.</param>
    /// <exception cref="Refusal">No further layer fits on it.</exception>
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
