using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Discards one batch of free extents, so that a thin-provisioned array can reclaim them.</summary>
/// <remarks>R13 applies, because a late discard destroys data just as a late write does.</remarks>
sealed class FreeSpaceTrim(SpmTerm term, ScratchExtents scratch, IVolumeImager imager)
{
    const long BatchBytes = 16L << 30;
    const int BatchRuns = 64;

    /// <summary>A batch takes at most the free space divided by this, so that guests' volumes can still be extended.</summary>
    const int Share = 4;

    /// <param name="within">Restricts the trim to the free parts of these runs, which must be sorted; null for all free extents.</param>
    public async Task<TrimReply> TrimAsync(TrimRequest request, IReadOnlyList<ExtentRun>? within = null)
    {
        if (request.Device < 0 || request.Extent < 0)
        {
            throw Refusal.Invalid("'device' and 'extent' must not be negative. Omit them to start at the beginning.");
        }
        const string What = "nothing was trimmed";
        var (reply, runs, most) = (new TrimReply(0, null, []), new List<ExtentRun>(), 0L);
        await scratch.UseAsync(What, draft => runs = NextBatch(draft, most = BatchExtents(draft), request, within),
            async segments => reply = new TrimReply(
                segments.Sum(segment => segment.LengthBytes), new TrimRequest(runs[^1].PvIndex, runs[^1].End),
                await imager.DiscardAsync(segments, term.Fence.MayWrite)));
        return most > 0 ? reply : throw Refusal.NoSpace(
            $"{What}: the pool is too full. {MaintenanceSpace.Describe(SpaceRules.Of(term.Volumes.Group, term.Domain.Devices))}");
    }

    static long BatchExtents(VolumeGroupDraft draft) =>
        Math.Min(SpaceRules.MaintenanceExtents(draft), Math.Min(draft.FreeExtents / Share, BatchBytes / draft.From.ExtentSizeBytes));

    static List<ExtentRun> NextBatch(VolumeGroupDraft draft, long left, TrimRequest from, IReadOnlyList<ExtentRun>? within)
    {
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
