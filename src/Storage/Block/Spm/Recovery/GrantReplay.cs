namespace OvirtSpm.Storage.Block.Spm.Recovery;

/// <summary>R6b: replays the allocations of lost commits from the journal, with exactly the same extents.</summary>
/// <remarks>A guest may already have written to those extents, so no others will do. Any mismatch fails the replay.</remarks>
static class GrantReplay
{
    /// <returns>An error message; null if every commit was applied to the draft.</returns>
    public static string? Apply(VolumeGroupDraft draft, IReadOnlyList<JournalBlock> lost, DateTimeOffset now, string host)
    {
        if (Gap(draft.From, lost) is { } missing)
        {
            return missing;
        }
        foreach (var block in lost)
        {
            foreach (var record in block.Records.Skip(block.CarriedRecords))
            {
                var edit = record switch
                {
                    JournalRecord.Freed freed => Free(draft, freed),
                    JournalRecord.Granted granted => Grant(draft, granted, now, host),
                    _ => null,
                };
                if (edit is not (null or EditOutcome.Done or EditOutcome.AlreadyThere))
                {
                    return $"commit {block.Position.Epoch}/{block.Commit!.Value.Seqno} was acknowledged, but its metadata is lost, and " +
                        $"it cannot be replayed on the existing metadata: {Describe(record)}: {edit}. Nothing was written. " +
                        "Compare 'spm journal show' with 'spm domain check', and restore the volume group manually.";
                }
            }
        }
        return null;
    }

    static string Describe(JournalRecord record) => record switch
    {
        JournalRecord.Granted granted =>
            $"volume {granted.Name} was allocated extents " +
            $"{string.Join(", ", granted.Runs.Select(run => $"{run.Start} to {run.Start + run.Count - 1} of pv{run.Device}"))}",
        JournalRecord.Freed { LeftExtents: 0 } freed => $"volume {freed.Name} was removed",
        JournalRecord.Freed freed => $"volume {freed.Name} was reduced to {freed.LeftExtents} extents",
        _ => throw new InvalidOperationException("nothing else changes the group"),
    };

    /// <summary>Reports a gap in the journal's commits. The extents that a missing commit allocated would wrongly count as free.</summary>
    static string? Gap(VolumeGroup found, IReadOnlyList<JournalBlock> lost)
    {
        var (epoch, next) = (found.Epoch ?? 0, found.Seqno + 1ul);
        foreach (var block in lost)
        {
            var (at, seqno) = (block.Position.Epoch, block.Commit!.Value.Seqno);
            // R3: a takeover from the previous text advances the seqno by two per epoch.
            var expected = at == epoch ? next : next - 1 + 2 * (at - epoch);
            if (seqno != expected)
            {
                return $"commits up to {at}/{seqno} were acknowledged, but their metadata is lost, and the journal has no record of " +
                    $"those from {epoch}/{next} onward. Nothing was written. " +
                    "Compare 'spm journal show' with 'spm domain check', and restore the volume group manually.";
            }
            (epoch, next) = (at, seqno + 1);
        }
        return null;
    }

    static EditOutcome Free(VolumeGroupDraft draft, JournalRecord.Freed freed) => draft.Find(freed.Name) switch
    {
        null when freed.LeftExtents == 0 => new EditOutcome.AlreadyThere(0),
        { } there when !Is(there, freed.Lv) => new EditOutcome.Refused("another volume has the same name"),
        _ => freed.LeftExtents == 0 ? draft.Remove(freed.Name) : draft.Reduce(freed.Name, freed.LeftExtents),
    };

    static EditOutcome Grant(VolumeGroupDraft draft, JournalRecord.Granted granted, DateTimeOffset now, string host)
    {
        var there = draft.Find(granted.Name);
        if (there is not null && !Is(there, granted.Lv))
        {
            return new EditOutcome.Refused("another volume has the same name");
        }
        if ((there?.ExtentCount ?? 0) != granted.BeforeExtents || !LvmUuid.TryParse(granted.Lv, out var id))
        {
            return new EditOutcome.Refused($"it has {there?.ExtentCount ?? 0} extents, not {granted.BeforeExtents}");
        }
        var given = granted.Runs.IsEmpty
            ? new EditOutcome.AlreadyThere(granted.BeforeExtents)
            : draft.Give(granted.Name, id, [.. granted.Runs.Select(run => new ExtentRun(run.Device, run.Start, run.Count))], granted.Tags ?? [], now, host);
        return given is EditOutcome.Done or EditOutcome.AlreadyThere && granted.Tags is { } tags && draft.Find(granted.Name) is { } changed
            ? draft.ReplaceTags(granted.Name, changed.Tags, tags)
            : given;
    }

    static bool Is(LogicalVolume there, string lv) => there.Uuid.Compact == lv;
}
