using OvirtSpm.LvmMetadata.Edit;
using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The only writer of a group's metadata. Calls must not overlap; a concurrent call throws (R2).</summary>
public sealed class MetadataStore
{
    private readonly IReadOnlyList<IPvArea> pvs;
    private readonly TimeProvider clock;
    private readonly string host;
    private readonly bool othersElsewhere;
    private readonly MetadataWriter writer = new();
    private List<MetadataCopy> copies;
    private ulong? poisonedEpoch;
    private bool busy;

    private MetadataStore(
        IReadOnlyList<IPvArea> pvs, TimeProvider clock, string host, VolumeGroup current, List<MetadataCopy> copies, bool othersElsewhere)
    {
        this.othersElsewhere = othersElsewhere;
        this.pvs = pvs;
        this.clock = clock;
        this.host = host;
        this.copies = copies;
        Current = current;
    }

    /// <summary>What was last read, taken over or committed.</summary>
    public VolumeGroup Current { get; private set; }

    /// <summary>Where each copy's header points; zeros for one that cannot be read.</summary>
    public IReadOnlyList<(long OffsetBytes, long SizeBytes)> Texts =>
        [.. copies.Select(copy => (copy.Location?.OffsetBytes ?? 0, copy.Location?.SizeBytes ?? 0))];

    public MetadataRoom Room => MetadataRoom.Of(copies);

    /// <summary>Epoch this store may commit in; null before a takeover and after an unknown outcome (R6).</summary>
    public ulong? Epoch { get; private set; }

    /// <summary>The number of foreign texts found since this store was opened.</summary>
    public long ForeignWritesSeen { get; private set; }

    /// <param name="pvs">All physical volumes of the group.</param>
    /// <param name="clock">Supplies the time stamps in the text.</param>
    /// <param name="host">This host's name in the text.</param>
    /// <param name="othersElsewhere">Allows physical volumes other than the first to be omitted.</param>
    /// <exception cref="IOException">A device failed.</exception>
    public static async ValueTask<OpenOutcome> OpenAsync(IReadOnlyList<IPvArea> pvs, TimeProvider clock, string host, bool othersElsewhere = false)
    {
        var read = await MetadataReader.ReadAsync(pvs, null, othersElsewhere);
        return read.Group is { } group
            ? new OpenOutcome.Opened(new MetadataStore(pvs, clock, host, group, MetadataCopy.From(pvs, read), othersElsewhere), read)
            : new OpenOutcome.Refused(read.Problem ?? "no volume group was found", read);
    }

    /// <summary>The first commit of an epoch: R3, R4, R5, R22. Must precede every <see cref="CommitAsync"/>.</summary>
    /// <param name="known">The metadata that this host knew to be acknowledged before this store was opened.</param>
    /// <param name="check">
    /// Validates a foreign text: takes the acknowledged and the found group, and returns an objection or null. The default is
    /// <see cref="ForeignCheck"/>.
    /// </param>
    /// <param name="journal">
    /// R18: called with the text being taken over, before the first write. It returns the journal for this epoch's commits.
    /// </param>
    public async ValueTask<TakeOverOutcome> TakeOverAsync(
        IWriteGuard guard, KnownGroup? known = null, Func<VolumeGroup, VolumeGroup, string?>? check = null,
        Func<VolumeGroup, ValueTask<TakeOverBasis>>? journal = null)
    {
        using var _ = Enter();
        if (poisonedEpoch is { } poisoned && guard.Epoch <= poisoned)
        {
            return new TakeOverOutcome.NotIssued(PoisonedReason(poisoned));
        }
        Epoch = null;
        var read = await TryReadAsync(Current.Version);
        if (TakeOverRules.Objection(read, guard) is { } objection)
        {
            return objection;
        }
        var found = read.Group!;
        if (!found.HasTripwire && found.Epoch is not null)
        {
            ForeignWritesSeen++;
            foreach (var before in new[] { known, new KnownGroup(Current, IsWhole: false) })
            {
                // R22: what was acknowledged must still be there.
                if (before is not null && before.Judges(found) && (check ?? ForeignCheck.AcknowledgedSegmentsKept)(before.Group, found) is { } lost)
                {
                    return new TakeOverOutcome.ForeignRefused(ForeignReason(found, lost));
                }
            }
        }
        Func<VolumeGroupDraft, string?>? reapply = null;
        if (journal is not null)
        {
            copies = MetadataCopy.From(pvs, read);
            var basis = await journal(found);
            reapply = basis.Reapply;
            if (basis.Objection is { } against)
            {
                return new TakeOverOutcome.NotIssued(against);
            }
            (writer.Journal, writer.Spared) = (basis.Journal, basis.Spared);
        }
        // R3: leave a gap, so that seqno order matches epoch order even if a predecessor's late write lands.
        if (TakeOverRules.FirstSeqno(read, guard.Epoch) is not { } seqno)
        {
            return new TakeOverOutcome.NotIssued("the group's sequence numbers are exhausted; recreate the group");
        }
        return await RollForwardAsync(read, found, seqno, guard, $"take over with epoch {guard.Epoch}", isFirst: true, reapply);
    }

    /// <summary>
    /// Restores a saved text as the first commit of an epoch, replacing the group's current metadata. No volume may be in use.
    /// </summary>
    /// <param name="kept">The saved group, which must match the devices.</param>
    public static async ValueTask<TakeOverOutcome> RestoreAsync(
        IReadOnlyList<IPvArea> pvs, VolumeGroup kept, IWriteGuard guard, TimeProvider clock, string host, bool othersElsewhere = false)
    {
        var read = await MetadataReader.ReadAsync(pvs, null, othersElsewhere);
        if (TakeOverRules.RestoreObjection(read, kept, guard, MetadataReader.DeviceProblem(kept, pvs, read.Labels, othersElsewhere)) is { } objection)
        {
            return objection;
        }
        if (TakeOverRules.RestoreSeqno(read, kept, guard.Epoch) is not { } seqno)
        {
            return new TakeOverOutcome.NotIssued("the group's sequence numbers are exhausted; recreate the group");
        }
        var store = new MetadataStore(pvs, clock, host, kept, MetadataCopy.From(pvs, read), othersElsewhere);
        return await store.RollForwardAsync(read, kept, seqno, guard, $"restore what was kept of seqno {kept.Seqno}", isFirst: true);
    }

    /// <param name="draft">The changes to commit, which must be based on <see cref="Current"/>.</param>
    /// <param name="description">A description of the change, which is recorded in the text.</param>
    public async ValueTask<CommitOutcome> CommitAsync(VolumeGroupDraft draft, IWriteGuard guard, string description)
    {
        using var _ = Enter();
        if (poisonedEpoch is { } poisoned && guard.Epoch <= poisoned)
        {
            // R6: the write with the unknown outcome may still land, and could revert a later commit.
            return new CommitOutcome.NotIssued(PoisonedReason(poisoned));
        }
        if (Epoch != guard.Epoch)
        {
            return new CommitOutcome.NotIssued($"this host has not taken over the group with epoch {guard.Epoch}; take it over first");
        }
        if (!ReferenceEquals(draft.From, Current))
        {
            return new CommitOutcome.NotIssued($"the change is based on {draft.From.Version}, but {Current.Version} is current; repeat it on the current metadata");
        }
        if (Current.Seqno == uint.MaxValue)
        {
            return new CommitOutcome.NotIssued("the group's sequence numbers are exhausted; recreate the group");
        }
        var next = draft.Build(Current.Seqno + 1, guard.Epoch, clock.GetUtcNow(), description, host);
        return Note(await writer.WriteAsync(copies, next, guard, isFirst: false), guard);
    }

    /// <summary>
    /// Recovers from a <see cref="CommitOutcome.ForeignWrite"/>: rereads the metadata, and commits either the text in memory (R6) or the
    /// validated foreign one (R22) with a higher seqno.
    /// </summary>
    /// <param name="check">Validates a foreign text; see <see cref="TakeOverAsync"/>.</param>
    public async ValueTask<TakeOverOutcome> AdoptForeignAsync(IWriteGuard guard, Func<VolumeGroup, VolumeGroup, string?>? check = null)
    {
        using var _ = Enter();
        if (Epoch != guard.Epoch)
        {
            return new TakeOverOutcome.NotIssued($"this host has not taken over the group with epoch {guard.Epoch}; take it over first");
        }
        var read = await TryReadAsync(null);
        var highest = read.Copies.Select(copy => copy.Version?.Epoch ?? 0).DefaultIfEmpty().Max();
        if (highest > guard.Epoch)
        {
            // R6: a higher epoch means that another host is SPM, so step down.
            Epoch = null;
            return new TakeOverOutcome.EpochNotAbove(highest);
        }
        if (read.Group is not { } found)
        {
            return new TakeOverOutcome.ForeignRefused(read.Problem ?? "the metadata cannot be read");
        }
        if (read.WriteProblem is { } problem)
        {
            return new TakeOverOutcome.ForeignRefused(problem);
        }
        var isOurs = IsOwn(found);
        if (!isOurs)
        {
            ForeignWritesSeen++;
            var lost = found.HasTripwire ? "it carries this epoch, but this host did not write it" : (check ?? ForeignCheck.AcknowledgedSegmentsKept)(Current, found);
            if ((lost ?? found.WriteRefusal) is { } reason)
            {
                return new TakeOverOutcome.ForeignRefused(ForeignReason(found, reason));
            }
        }
        // R6: after a stale write, rewrite the text from memory; after a foreign write, continue from the foreign text.
        var seqno = Math.Max(read.Copies.Max(copy => copy.Version?.Seqno ?? 0), Current.Seqno);
        if (seqno == uint.MaxValue)
        {
            return new TakeOverOutcome.NotIssued("the group's sequence numbers are exhausted; recreate the group");
        }
        var why = isOurs ? "restore after a stale write" : "adopt a foreign write";
        var settled = await RollForwardAsync(read, isOurs ? Current : found, seqno + 1, guard, why, isFirst: true);
        return settled is TakeOverOutcome.TakenOver taken ? taken with { Restored = isOurs } : settled;
    }

    /// <summary>Distinguishes a former SPM's late write (true) from another program's commit. Writes nothing.</summary>
    public async ValueTask<bool> HasOnlyOwnTextsAsync()
    {
        using var _ = Enter();
        return (await TryReadAsync(null)).Group is { } found && IsOwn(found);
    }

    private bool IsOwn(VolumeGroup found) => found.HasTripwire && found.Version <= Current.Version;

    /// <summary>R6: checks the headers for stale or foreign writes, without reading the texts.</summary>
    /// <returns>A description of the change, which <see cref="AdoptForeignAsync"/> then handles; null if there is none.</returns>
    /// <exception cref="IOException">A device failed.</exception>
    public async ValueTask<string?> ScrubAsync()
    {
        using var _ = Enter();
        return await writer.FindForeignAsync(copies) ?? await FindMovedCopyAsync();
    }

    /// <summary>R42: moves the second copy to the new end of the device that has both. The text stays as it is.</summary>
    public async ValueTask<CommitOutcome> MoveCopyAsync(GrownPhysicalVolume device, IWriteGuard guard)
    {
        using var _ = Enter();
        var read = await TryReadAsync(Current.Version);
        if (Epoch != guard.Epoch || !IsSettled(read))
        {
            return new CommitOutcome.NotIssued("one of the metadata copies is not current; try again");
        }
        var why = "the term ended while the second metadata copy was being moved";
        try
        {
            if (await device.WriteAsync(guard, (byte[])[.. read.Copies[0].Text.Span, 0]) && await guard.ConfirmTermAsync() is null
                && IsSettled(read = await TryReadAsync(Current.Version)))
            {
                copies = MetadataCopy.From(pvs, read);
                return new CommitOutcome.Committed(Current);
            }
        }
        catch (IOException failure)
        {
            why = failure.Message;
        }
        // R6: the label may point to either location.
        (poisonedEpoch, Epoch) = (guard.Epoch, null);
        return new CommitOutcome.Unknown(why);
    }

    private bool IsSettled(VolumeGroupRead read) =>
        read is { Copies: [{ State: CopyState.Current }, { State: CopyState.Current }] } && read.Group?.Version == Current.Version;

    /// <summary>
    /// R42: detects a former SPM's late label write that moved the second copy, which is possible only on an enlarged device.
    /// </summary>
    private async ValueTask<string?> FindMovedCopyAsync() =>
        copies is [.., var last] && last.Area.OffsetBytes + last.Area.SizeBytes < last.Pv.SizeBytes
        && await PvScan.HasMovedAsync(last.Pv, last.Area) ? $"{last.Where}: the label no longer names this area" : null;

    private async ValueTask<TakeOverOutcome> RollForwardAsync(
        VolumeGroupRead read, VolumeGroup from, uint seqno, IWriteGuard guard, string description, bool isFirst,
        Func<VolumeGroupDraft, string?>? reapply = null)
    {
        var behind = read.Copies
            .Where(copy => copy.State is not (CopyState.Current or CopyState.Ignored))
            .Select(copy => copy.Describe()).ToList();
        copies = MetadataCopy.From(pvs, read);
        if (copies.Count < 2)
        {
            // R5: with a single copy, a torn header would leave no metadata.
            return new TakeOverOutcome.NotIssued(
                $"the group has {copies.Count} active metadata copies, but writing requires 2: " +
                "create the group with two, or enable one with pvchange --metadataignore n while no node runs");
        }
        var draft = new VolumeGroupDraft(from);
        if (reapply?.Invoke(draft) is { } impossible)
        {
            return new TakeOverOutcome.NotIssued(impossible);
        }
        var next = draft.Build(seqno, guard.Epoch, clock.GetUtcNow(), description, host);
        switch (Note(await writer.WriteAsync(copies, next, guard, isFirst), guard))
        {
            case CommitOutcome.Committed:
                Epoch = next.Epoch; // null after LeaveToOthers, which prevents further commits
                return new TakeOverOutcome.TakenOver(next, behind);
            case CommitOutcome.NotIssued { Reason: var reason }:
                return new TakeOverOutcome.NotIssued(reason);
            case CommitOutcome.ForeignWrite { Found: var foreign }:
                return new TakeOverOutcome.NotIssued($"{foreign} during the takeover; try again");
            case CommitOutcome.Unknown { Reason: var reason }:
                return new TakeOverOutcome.Unknown(reason);
            case var other:
                throw new InvalidOperationException($"unexpected outcome {other}");
        }
    }

    private CommitOutcome Note(CommitOutcome outcome, IWriteGuard guard)
    {
        writer.Journal?.Ended(outcome is CommitOutcome.Committed);
        if (outcome is CommitOutcome.Committed { Group: var group })
        {
            Current = group;
        }
        else if (outcome is CommitOutcome.Unknown)
        {
            // R6: no further metadata write in this epoch.
            poisonedEpoch = guard.Epoch;
            Epoch = null;
        }
        return outcome;
    }

    private async ValueTask<VolumeGroupRead> TryReadAsync(MetadataVersion? notBelow)
    {
        try
        {
            return await MetadataReader.ReadAsync(pvs, notBelow, othersElsewhere);
        }
        catch (IOException failure)
        {
            return new VolumeGroupRead(null, [], failure.Message, []);
        }
    }

    private static string ForeignReason(VolumeGroup found, string lost) =>
        $"another program wrote the current metadata (seqno {found.Seqno}, '{GroupRules.Short(found.Description)}' on " +
        $"{GroupRules.Short(found.WriterHost)}), and {lost}; decide manually which metadata is correct";

    private static string PoisonedReason(ulong epoch) =>
        $"an earlier write of epoch {epoch} has an unknown outcome and may still reach the disk; take over again with a higher epoch";

    private Leave Enter()
    {
        if (busy)
        {
            throw new InvalidOperationException("one metadata operation at a time: the last one has not returned");
        }
        busy = true;
        return new Leave(this);
    }

    private readonly struct Leave(MetadataStore store) : IDisposable
    {
        public void Dispose() => store.busy = false;
    }
}
