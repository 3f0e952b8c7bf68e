using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Deletes a volume: commits a deletion mark, reads every activation map, and then commits the removal (S7, R9, R10, R11).
/// </summary>
/// <param name="progress">Called with the description and size of a wipe or discard; returns a callback for the bytes of each step.</param>
sealed class VolumeRemoval(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, IVolumeImager imager, Func<int, Task<string>> hostName,
    Func<string, long, Action<long>>? progress = null)
{
    readonly HashSet<Guid> underWay = [];

    /// <summary>Called after a volume has lost extents that were not discarded, with the volume as it was.</summary>
    public Func<LogicalVolume?, Task> Freed { get; set; } = _ => Task.CompletedTask;

    /// <param name="id">R24: the request id; null if the caller sent none.</param>
    /// <param name="wipe">Zero the volume first, so that the next user of its extents cannot read the data.</param>
    /// <param name="discard">Discard the extents, so that the storage can reclaim them.</param>
    /// <param name="fraction">Receives the fraction that has been wiped or discarded, from 0 to 1.</param>
    public async Task<DeleteVolumeReply> DeleteAsync(
        string reference, RequestId? id = null, bool wipe = false, bool discard = false, IProgress<double>? fraction = null)
    {
        var volume = term.Volumes.Find(reference);
        return await ExclusivelyAsync(volume, () => DeleteAsync(volume, id, wipe, discard, fraction));
    }

    /// <summary>
    /// R10: allows one deletion per volume at a time. Otherwise, one could remove the mark after the other has read the maps.
    /// </summary>
    async Task<T> ExclusivelyAsync<T>(VolumeInfo volume, Func<Task<T>> work)
    {
        lock (underWay)
        {
            if (!underWay.Add(volume.Uuid))
            {
                throw Refusal.Conflict($"volume {volume.Name} is being deleted right now; try again in a moment.");
            }
        }
        try
        {
            return await work();
        }
        finally
        {
            lock (underWay)
            {
                underWay.Remove(volume.Uuid);
            }
        }
    }

    async Task<DeleteVolumeReply> DeleteAsync(VolumeInfo volume, RequestId? request, bool wipe, bool discard, IProgress<double>? fraction)
    {
        Check(term.Volumes.View(), volume);
        if (volume.Tags.Initializing)
        {
            return await RemoveLeftoverAsync(volume, request);
        }
        if (wipe || discard)
        {
            // Check the devices first, because a mark for wiping cannot be rolled back.
            term.Domain.Devices.Require(term.Volumes.Group, volume.Name);
        }
        var id = IdOf(volume);
        await RefuseWhenUsedAsync(volume, isFirstCheck: true);
        await CorrectParentTagsAsync(volume);
        var operation = term.Journal.Begin(wipe || discard ? OperationKind.RemoveWiped : OperationKind.Remove, request, volume.Uuid);
        try
        {
            var marked = volume.Tags.Removal != RemovalMark.None || await MarkAsync(volume, operation);
            try
            {
                // R10: an activation that began before the mark shows in a map now; one that begins later sees the mark.
                await RefuseWhenUsedAsync(volume);
            }
            catch (Exception refused) when (marked && refused is Refusal or IOException)
            {
                await UnmarkAsync(volume, operation);
                throw;
            }
            var zero = wipe || volume.Tags.Removal == RemovalMark.ZeroThenRemove;
            var kept = zero || discard ? await EmptyAsync(volume.Uuid, operation, zero, discard, fraction) : [];
            var before = term.Volumes.Group.Find(volume.Name);
            var deleted = await RemoveAsync(volume, id, request);
            await Freed(discard ? null : before);
            return kept.Count == 0 ? deleted : deleted with { NotDiscarded = kept };
        }
        finally
        {
            // If the operation is still open, recovery finishes it, in this term or the next.
            term.Journal.Leave(operation);
        }
    }

    /// <summary>After a live merge, oVirt corrects the child's parent tag only when it deletes the merged layer.</summary>
    async Task CorrectParentTagsAsync(VolumeInfo leaving)
    {
        foreach (var child in term.Volumes.View().Volumes.Where(one => one.Tags.Parent == leaving.Uuid && one.Parent != leaving.Uuid))
        {
            await term.CommitAsync($"relink {child.Name}", $"volume {leaving.Name} was not deleted",
                draft => draft.ReplaceTags(child.Name, child.Tags.ToTags(), (child.Tags with { Parent = child.Parent }).ToTags()));
        }
    }

    /// <summary>Completes an abandoned deletion if no activation map lists the volume, and otherwise removes the mark.</summary>
    /// <remarks>A volume marked for wiping is never restored, because it may be partly zeroed.</remarks>
    public Task<OperationOutcome> ResumeAsync(VolumeInfo volume, JournalRecord.Begun operation) =>
        ExclusivelyAsync(volume, () => ResumeLockedAsync(volume, operation));

    async Task<OperationOutcome> ResumeLockedAsync(VolumeInfo volume, JournalRecord.Begun operation)
    {
        var zeroed = volume.Tags.Removal == RemovalMark.ZeroThenRemove;
        try
        {
            await RefuseWhenUsedAsync(volume);
        }
        catch (Refusal) when (!zeroed)
        {
            await RollBackAsync(volume, operation);
            return OperationOutcome.Undone;
        }
        if (zeroed || operation.Kind == OperationKind.RemoveWiped)
        {
            await EmptyAsync(volume.Uuid, operation, zero: true, discard: false);
        }
        await RemoveAsync(volume, IdOf(volume), null);
        return OperationOutcome.Done;
    }

    /// <summary>Validates a deletion without acquiring or writing anything.</summary>
    public static void Check(DomainView view, VolumeInfo volume)
    {
        if (volume.Uuid == Guid.Empty)
        {
            throw Refusal.Conflict($"'{volume.Name}' is not a virtual disk of this domain (its name is not a uuid) and cannot be deleted.");
        }
        if (view.Volumes.FirstOrDefault(v => v.Parent == volume.Uuid) is { } child)
        {
            throw Refusal.Conflict($"volume {volume.Name} is the parent of {child.Name}; delete that volume first.");
        }
    }

    /// <summary>
    /// Removes the LV of an incomplete creation. Fails while an activation map lists its slot, as during a running creation.
    /// </summary>
    public async Task<DeleteVolumeReply> RemoveLeftoverAsync(VolumeInfo volume, RequestId? request = null)
    {
        var id = IdOf(volume);
        await RefuseWhenUsedAsync(volume, isFirstCheck: true);
        return await RemoveAsync(volume, id, request);
    }

    /// <param name="isFirstCheck">
    /// R24: the request is not in the journal yet, so it can be retried after the blocking host has been fenced.
    /// </param>
    async Task RefuseWhenUsedAsync(VolumeInfo volume, bool isFirstCheck = false)
    {
        if (volume.Tags.Slot is not { } slot)
        {
            if (volume.Tags.Initializing)
            {
                return; // only oVirt creates an LV before assigning its slot
            }
            // R10: activation maps are indexed by slot, so the volume's users cannot be determined.
            throw Refusal.Conflict(
                $"volume {volume.Name} has no MD_ tag, so it is unknown whether a host uses it. Add the tag again (lvchange --addtag MD_n), then delete it.");
        }
        var users = (await maps.ReadAllAsync()).UsersOf(slot);
        if (users.Count > 0)
        {
            var reasons = await Task.WhenAll(users.Select(async user => VolumeUsers.Explain(user, await hostName(user.Host))));
            throw Refusal.Blocked($"volume {volume.Name} cannot be deleted: it {string.Join(" It ", reasons)}",
                isFirstCheck ? SlotUser.Fenceable(users) : []);
        }
    }

    async Task<bool> MarkAsync(VolumeInfo volume, JournalRecord.Begun operation)
    {
        if (volume.Tags.Marked(RemovalMark.Remove) is not { } marked)
        {
            return false;
        }
        await ChangeTagsAsync(volume, volume.Tags, marked, "mark for removal", operation);
        return true;
    }

    async Task UnmarkAsync(VolumeInfo volume, JournalRecord.Begun operation)
    {
        if (volume.Tags.Removal == RemovalMark.None && volume.Tags.Marked(RemovalMark.Remove) is { } marked)
        {
            await ChangeTagsAsync(volume, marked, volume.Tags, "keep", new JournalRecord.Ended(operation.Operation, OperationOutcome.Undone));
        }
    }

    /// <summary>
    /// Wipes or discards the volume. R13: a map entry keeps a successor from reallocating the extents while that I/O is in flight.
    /// </summary>
    /// <remarks>
    /// A discard also sets the mark for wiping, so that recovery zeroes a partly discarded volume instead of restoring it.
    /// </remarks>
    /// <returns>The devices that do not support discard.</returns>
    async Task<IReadOnlyList<string>> EmptyAsync(
        Guid uuid, JournalRecord.Begun operation, bool zero, bool discard, IProgress<double>? fraction = null)
    {
        var volume = term.Volumes.Find(uuid)!;
        term.Domain.Devices.Require(term.Volumes.Group, volume.Name);
        if (volume.Tags.Removal != RemovalMark.ZeroThenRemove)
        {
            // After this commit, the deletion cannot be rolled back.
            await ChangeTagsAsync(volume, volume.Tags, volume.Tags.Marked(RemovalMark.ZeroThenRemove)!, "mark for wiping", operation);
        }
        await using var hold = await SlotHold.TryTakeAsync(maps, volume.Tags.Slot!.Value, generation)
            ?? throw Refusal.Conflict($"volume {volume.Name} is in use on this node; try again in a moment.");
        var group = term.Volumes.Group;
        var segments = VolumeExtension.Segments(group, group.Find(volume.Name)!);
        var (emptied, all) = (0L, volume.AllocatedBytes * ((zero ? 1 : 0) + (discard ? 1 : 0)));
        Action<long> Reporter(string what)
        {
            var report = progress?.Invoke($"{what} volume {volume.Name}", volume.AllocatedBytes);
            return bytes =>
            {
                report?.Invoke(bytes);
                fraction?.Report((double)(emptied += bytes) / all);
            };
        }
        if (zero)
        {
            await imager.ZeroAsync(segments, term.Fence.MayWrite, Reporter("wiping"));
        }
        return discard ? await imager.DiscardAsync(segments, term.Fence.MayWrite, Reporter("discarding")) : [];
    }

    /// <summary>Rolls back a deletion by removing its mark.</summary>
    public Task KeepAsync(VolumeInfo volume, JournalRecord.Begun operation) => ExclusivelyAsync(volume, async () =>
    {
        await RollBackAsync(volume, operation);
        return true;
    });

    Task RollBackAsync(VolumeInfo volume, JournalRecord.Begun operation) => ChangeTagsAsync(
        volume, volume.Tags, volume.Tags.Marked(RemovalMark.None)!, "keep", new JournalRecord.Ended(operation.Operation, OperationOutcome.Undone));

    async Task ChangeTagsAsync(VolumeInfo volume, VolumeTags from, VolumeTags to, string what, JournalRecord record)
    {
        var (before, after) = (from.ToTags(), to.ToTags());
        var result = await term.Worker.SubmitAsync(
            $"{what} {volume.Name}", draft => draft.ReplaceTags(volume.Name, before, after), record);
        if (result is not PoolResult.Done)
        {
            throw PoolRefusals.Of(result, $"volume {volume.Name} was not deleted", term.Volumes.Group);
        }
    }

    async Task<DeleteVolumeReply> RemoveAsync(VolumeInfo volume, LvmUuid? id, RequestId? request)
    {
        var result = await term.Worker.SubmitAsync(
            $"remove {volume.Name}", draft => ChangedSince(draft, volume, id) ?? draft.Remove(volume.Name), Endings(volume, request));
        return result switch
        {
            PoolResult.Done done => new DeleteVolumeReply(volume.Name, volume.AllocatedBytes, done.Group.Seqno, Alias: volume.Alias),
            PoolResult.Refused { Edit: EditOutcome.NotFound } => new DeleteVolumeReply(volume.Name, 0, term.Volumes.Group.Seqno),
            _ => throw PoolRefusals.Of(result, $"volume {volume.Name} was not deleted", term.Volumes.Group),
        };
    }

    /// <summary>The journal records that close every open operation on the removed volume, whichever SPM began it.</summary>
    IEnumerable<JournalRecord> Endings(VolumeInfo volume, RequestId? request)
    {
        var open = term.Journal.Open.Where(operation => operation.Volume == volume.Uuid).ToList();
        var endings = open.Select(operation => (JournalRecord)new JournalRecord.Ended(
            operation.Operation, operation.Kind is OperationKind.Remove or OperationKind.RemoveWiped or OperationKind.Merge ? OperationOutcome.Done : OperationOutcome.Undone));
        return request is { } id && !open.Exists(operation => operation.Request == request)
            ? endings.Append(new JournalRecord.Answered(id, OperationKind.Remove, volume.Uuid, OperationOutcome.Done))
            : endings;
    }

    /// <summary>
    /// Marks several volumes for deletion in one commit. The caller holds map entries for them; any later activation sees the marks.
    /// </summary>
    /// <param name="request">R24: the request id, which is recorded with the first volume.</param>
    /// <returns>The open operations, which <see cref="RemoveMarkedAsync"/> or recovery finishes.</returns>
    public async Task<IReadOnlyList<JournalRecord.Begun>> MarkTogetherAsync(IReadOnlyList<VolumeInfo> volumes, RequestId? request = null)
    {
        var operations = volumes.Select((volume, index) => term.Journal.Begin(OperationKind.Remove, index == 0 ? request : null, volume.Uuid)).ToList();
        try
        {
            await ChangeTogetherAsync(volumes, volume => volume.Tags, volume => volume.Tags.Marked(RemovalMark.Remove)!, "mark for removal", operations);
            return operations;
        }
        catch
        {
            operations.ForEach(term.Journal.Leave);
            throw;
        }
    }

    /// <summary>
    /// R10: removes all the volumes in one commit if no map lists any of them; otherwise removes all their marks in one commit.
    /// </summary>
    /// <param name="volumes">The volumes as they were before they were marked.</param>
    public async Task RemoveMarkedAsync(IReadOnlyList<VolumeInfo> volumes, IReadOnlyList<JournalRecord.Begun> operations)
    {
        try
        {
            foreach (var volume in volumes)
            {
                await RefuseWhenUsedAsync(volume);
            }
        }
        catch (Exception refused) when (refused is Refusal or IOException)
        {
            await ChangeTogetherAsync(
                volumes, volume => volume.Tags.Marked(RemovalMark.Remove)!, volume => volume.Tags, "keep",
                operations.Select(operation => new JournalRecord.Ended(operation.Operation, OperationOutcome.Undone)));
            throw;
        }
        var before = term.Volumes.Group;
        var result = await term.Worker.SubmitAsync(
            $"remove {volumes[0].Name}",
            draft => Together(draft, volumes, (on, volume) => on.Find(volume.Name) is { } now && VolumeTags.Parse(now.Tags, out _).Removal == RemovalMark.None
                ? new EditOutcome.Refused("its deletion mark was removed in the meantime")
                : on.Remove(volume.Name)),
            volumes.SelectMany(volume => Endings(volume, null)));
        if (result is not PoolResult.Done)
        {
            throw PoolRefusals.Of(result, $"volume {volumes[0].Name} was not deleted", term.Volumes.Group);
        }
        await Task.WhenAll(volumes.Select(volume => Freed(before.Find(volume.Name))));
    }

    async Task ChangeTogetherAsync(
        IReadOnlyList<VolumeInfo> volumes, Func<VolumeInfo, VolumeTags> from, Func<VolumeInfo, VolumeTags> to, string what, IEnumerable<JournalRecord> records)
    {
        var changes = volumes.ToDictionary(volume => volume, volume => (Before: from(volume).ToTags(), After: to(volume).ToTags()));
        var result = await term.Worker.SubmitAsync(
            $"{what} {volumes[0].Name}",
            draft => Together(draft, volumes, (on, volume) => on.Find(volume.Name) is { } now && !now.Tags.ToHashSet().IsSupersetOf(changes[volume].Before)
                ? new EditOutcome.Refused("its tags changed in the meantime")
                : on.ReplaceTags(volume.Name, changes[volume].Before, changes[volume].After)),
            records);
        if (result is not PoolResult.Done)
        {
            throw PoolRefusals.Of(result, $"volume {volumes[0].Name} was not deleted", term.Volumes.Group);
        }
    }

    /// <summary>Applies the change to all volumes or to none. A trial draft keeps a partial failure out of the shared one.</summary>
    static EditOutcome Together(VolumeGroupDraft draft, IReadOnlyList<VolumeInfo> volumes, Func<VolumeGroupDraft, VolumeInfo, EditOutcome> change)
    {
        var trial = new VolumeGroupDraft(draft.From);
        var refused = volumes.Select(volume => change(trial, volume)).FirstOrDefault(outcome => outcome is not (EditOutcome.Done or EditOutcome.AlreadyThere));
        return refused ?? volumes.Select(volume => change(draft, volume)).ToList().MaxBy(outcome => outcome is EditOutcome.Done)!;
    }

    LvmUuid? IdOf(VolumeInfo volume) => term.Volumes.Group.Find(volume.Name)?.Uuid;

    /// <summary>R10: checks within the commit that the volume has not become usable or been replaced since the maps were read.</summary>
    /// <remarks>
    /// A deletion may see INITIALIZING and read the maps while the creation completes; another host can then activate the volume before its
    /// extents are freed. A retried creation may also have put a new LV under the same name.
    /// </remarks>
    static EditOutcome? ChangedSince(VolumeGroupDraft draft, VolumeInfo volume, LvmUuid? id) =>
        draft.Find(volume.Name) is { } now && VolumeTags.Parse(now.Tags, out _) is var tags && (now.Uuid != id || tags.Slot != volume.Tags.Slot || tags.IsUsable)
            ? new EditOutcome.Refused("its creation completed or restarted in the meantime; try again")
            : null;
}
