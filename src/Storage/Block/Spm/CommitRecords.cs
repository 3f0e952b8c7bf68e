using System.Collections.Immutable;
using OvirtSpm.Formats;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>R6b: builds the journal records for the extents that a commit allocates and frees.</summary>
static class CommitRecords
{
    /// <summary>Keeps a record within its 16-bit length field.</summary>
    const int MaxRunsPerRecord = 1024;

    /// <summary>
    /// The space for tags in a record, next to its runs. Larger tag sets are left out of the journal rather than failing the commit.
    /// </summary>
    const int MaxTagBytes = 32 << 10;

    public static IEnumerable<JournalRecord> Of(VolumeGroupDraft draft)
    {
        if (draft.RetiresDevices)
        {
            // R44: later records count on this change, which the journal cannot express. No release can replay past this record.
            yield return new JournalRecord.Granted("(a LUN was drained or removed)", draft.From.Uuid.Compact, 1, [], null);
        }
        foreach (var (before, after) in draft.Changes)
        {
            if (after is null)
            {
                yield return new JournalRecord.Freed(before!.Name, before.Uuid.Compact, 0);
                continue;
            }
            var kept = before is null ? 0 : Kept(before, after);
            if (kept < before?.ExtentCount)
            {
                yield return new JournalRecord.Freed(after.Name, after.Uuid.Compact, kept);
            }
            foreach (var granted in Granted(kept == 0 ? null : before, after, kept))
            {
                yield return granted;
            }
        }
    }

    /// <summary>
    /// The number of leading extents that are unchanged. A relocation is recorded as freeing the rest and allocating it again.
    /// </summary>
    static long Kept(LogicalVolume before, LogicalVolume after)
    {
        var kept = 0L;
        foreach (var (was, now) in before.Segments.Zip(after.Segments))
        {
            if (was.StartExtent != now.StartExtent || !was.Areas.SequenceEqual(now.Areas))
            {
                break;
            }
            kept = Math.Min(was.EndExtent, now.EndExtent);
        }
        return kept;
    }

    static IEnumerable<JournalRecord> Granted(LogicalVolume? before, LogicalVolume after, long had)
    {
        var hasNewTags = before is null || before.Tags != after.Tags;
        var recordsTags = hasNewTags && after.Tags.Sum(tag => tag.Length + 2) <= MaxTagBytes;
        var tags = recordsTags ? new EquatableList<string>(after.Tags) : (EquatableList<string>?)null;
        var runs = after.Segments.Where(segment => segment.EndExtent > had && segment.IsLinear).Select(segment => RunAfter(segment, had))
            .ToList();
        for (var at = 0; at < runs.Count || (at == 0 && tags is not null); at += MaxRunsPerRecord)
        {
            var part = runs.Skip(at).Take(MaxRunsPerRecord).ToImmutableArray();
            yield return new JournalRecord.Granted(after.Name, after.Uuid.Compact, had, part, at == 0 ? tags : null);
            had += part.Sum(run => run.Count);
        }
    }

    static GrantedRun RunAfter(LvSegment segment, long had)
    {
        var skipped = Math.Max(0, had - segment.StartExtent);
        return new GrantedRun(segment.Areas[0].PvIndex, segment.Areas[0].StartExtent + skipped, segment.ExtentCount - skipped);
    }
}
