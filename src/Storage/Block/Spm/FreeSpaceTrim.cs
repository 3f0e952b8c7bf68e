using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Discards one batch of free extents, so that a thin-provisioned array can reclaim them.</summary>
/// <remarks>
/// A late discard is a late write (R13). The extents therefore belong to a temporary volume while they are discarded, with an entry in
/// this host's activation map. That volume is a creation that never completes, so the SPM of any release removes it after a crash.
/// </remarks>
sealed class FreeSpaceTrim(
    SpmTerm term, ActivationMaps maps, Func<ulong> generation, IVolumeImager imager, VolumeRemoval removal, IChoice choice,
    TimeProvider clock, string host)
{
    const long BatchBytes = 16L << 30;
    const int BatchRuns = 64;

    /// <summary>A batch takes at most this part of the free space, so that guests can still be extended.</summary>
    const int Share = 4;

    /// <param name="within">Only these extents, as far as they are free; in order. Null for all.</param>
    public async Task<TrimReply> TrimAsync(TrimRequest request, IReadOnlyList<ExtentRun>? within = null)
    {
        if (request.Device < 0 || request.Extent < 0)
        {
            throw Refusal.Invalid("'device' and 'extent' must not be negative. Omit them to start at the beginning.");
        }
        var (volume, slot) = (RandomIdentity.Guid(choice), term.Volumes.ReserveSlot());
        var operation = term.Journal.Begin(OperationKind.Create, null, volume, 0, 0);
        try
        {
            return await DiscardAsync(request, within, $"{volume}", slot, operation);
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

    async Task<TrimReply> DiscardAsync(
        TrimRequest from, IReadOnlyList<ExtentRun>? within, string name, int slot, JournalRecord.Begun operation)
    {
        await using var hold = await SlotHold.TryTakeAsync(maps, slot, generation)
            ?? throw Refusal.Conflict($"slot {slot} is still in use on this node by a deleted volume; try again in a moment.");
        var id = LvmUuid.FromRandomBytes(RandomIdentity.Bytes(choice, LvmUuid.Length));
        var tags = (VolumeTags.Created with { Slot = slot }).ToTags();
        List<ExtentRun>? runs = null;
        var result = await term.Worker.SubmitAsync($"trim as {name}", draft =>
            draft.FreeExtents < Share ? new EditOutcome.NoSpace(Share, draft.FreeExtents)
            : draft.Give(name, id, runs = NextBatch(draft, from, within), tags, clock.GetUtcNow(), host), operation);
        if (runs is [])
        {
            return new TrimReply(0, null, []);
        }
        var group = result is PoolResult.Done done ? done.Group : throw PoolRefusals.Of(result, "nothing was trimmed", term.Volumes.Group);
        var taken = group.Find(name)!;
        var unsupported = await imager.DiscardAsync(VolumeExtension.Segments(group, taken), term.Fence.MayWrite);
        return new TrimReply(taken.SizeBytes, new TrimRequest(runs![^1].PvIndex, runs[^1].End), unsupported);
    }

    static List<ExtentRun> NextBatch(VolumeGroupDraft draft, TrimRequest from, IReadOnlyList<ExtentRun>? within)
    {
        var left = Math.Min(draft.FreeExtents / Share, BatchBytes / draft.From.ExtentSizeBytes);
        List<ExtentRun> runs = [];
        var free = draft.FreeRunsFrom(from.Device, from.Extent)
            .SelectMany(run => within?.Select(other => Common(run, other)).Where(common => common.Length > 0) ?? [run]);
        foreach (var run in free.Take(BatchRuns).TakeWhile(_ => left > 0))
        {
            runs.Add(run with { Length = Math.Min(run.Length, left) });
            left -= runs[^1].Length;
        }
        return runs;
    }

    static ExtentRun Common(ExtentRun one, ExtentRun other)
    {
        var start = Math.Max(one.Start, other.Start);
        return new ExtentRun(one.PvIndex, start, one.PvIndex == other.PvIndex ? Math.Min(one.End, other.End) - start : 0);
    }
}
