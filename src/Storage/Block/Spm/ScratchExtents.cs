namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Lets the SPM write to free extents.</summary>
/// <remarks>
/// R13: the extents belong to a temporary volume meanwhile, with an entry in this host's activation map. That volume is a creation that
/// never completes, so the SPM of any release removes it after a crash.
/// </remarks>
sealed class ScratchExtents(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, VolumeRemoval removal, IChoice choice, TimeProvider clock, string host)
{
    /// <param name="what">The start of the error message, such as "nothing was trimmed".</param>
    /// <param name="choose">Runs in the commit. If it chooses no extents, nothing else happens.</param>
    /// <param name="keep">An edit that takes the extents over and removes the temporary volume, whose name it is given.</param>
    /// <param name="tag">An additional tag for the temporary volume.</param>
    public async Task UseAsync(
        string what, Func<VolumeGroupDraft, IReadOnlyList<ExtentRun>> choose, Func<IReadOnlyList<SegmentReply>, Task> write,
        Func<VolumeGroupDraft, string, EditOutcome>? keep = null, string? tag = null)
    {
        var (volume, slot) = (RandomIdentity.Guid(choice), await term.Volumes.ReserveSlotAsync(maps));
        var operation = term.Journal.Begin(OperationKind.Create, null, volume, 0, 0);
        try
        {
            if (await WriteAsync(what, choose, write, slot, tag, operation) && keep is not null)
            {
                await term.CommitAsync($"take over the extents of {volume}", what, draft => keep(draft, $"{volume}"),
                    new JournalRecord.Ended(operation.Operation, OperationOutcome.Undone));
            }
        }
        finally
        {
            try
            {
                if (term.Fence.MayWrite() && term.Volumes.Find(volume) is { } temporary)
                {
                    await removal.RemoveLeftoverAsync(temporary);
                }
            }
            finally
            {
                term.Journal.Leave(operation);
                term.Volumes.ReleaseSlot(slot);
            }
        }
    }

    async Task<bool> WriteAsync(
        string what, Func<VolumeGroupDraft, IReadOnlyList<ExtentRun>> choose, Func<IReadOnlyList<SegmentReply>, Task> write, int slot,
        string? tag, JournalRecord.Begun operation)
    {
        await using var hold = await SlotHold.TryTakeAsync(maps, slot, generation)
            ?? throw Refusal.Conflict($"slot {slot} is still in use on this node by a deleted volume; try again in a moment.");
        var (name, id) = ($"{operation.Volume}", LvmUuid.FromRandomBytes(RandomIdentity.Bytes(choice, LvmUuid.Length)));
        var tags = (VolumeTags.Created with { Slot = slot, Others = tag is null ? [] : [tag] }).ToTags();
        IReadOnlyList<ExtentRun>? runs = null;
        var result = await term.Worker.SubmitAsync(
            $"reserve extents as {name}", draft => draft.Give(name, id, runs = choose(draft), tags, clock.GetUtcNow(), host), operation);
        if (runs is [])
        {
            return false;
        }
        var group = result is PoolResult.Done done ? done.Group : throw PoolRefusals.Of(result, what, term.Volumes.Group);
        await write(VolumeExtension.Segments(group, group.Find(name)!));
        return true;
    }
}
