namespace OvirtSpm.Guests.Migrations;

enum SourceStep { Wait, Abort, Resume, Kill, Keep, AskDestination }

/// <summary>G13: what the source knows about a guest whose QEMU it still has after a migration, and what follows from that.</summary>
/// <param name="Uses">How the guest uses each domain of this host.</param>
/// <param name="HasSilence">The node of another domain has not answered.</param>
sealed record SourceFacts(MigrationNote Note, CopyState State, IReadOnlyList<DiskUseReply> Uses, bool HasSilence)
{
    public SourceStep Decide()
    {
        if (Uses.Any(use => use.IsLost))
        {
            return SourceStep.Kill;
        }
        if (State is CopyState.Unknown or CopyState.Gone)
        {
            return SourceStep.Wait;
        }
        if (State == CopyState.Migrating)
        {
            return SourceStep.Abort;
        }
        // A disk that was yielded is lost or reclaimed once the storage shows what the destination has done.
        if (!Uses.All(use => use.Writes))
        {
            return SourceStep.Wait;
        }
        if (State == CopyState.Halted && Note is { HasDisks: true, Migration.Runs: true })
        {
            return SourceStep.AskDestination;
        }
        return HasSilence || Uses.Any(use => use.Leaves) ? SourceStep.Wait : SourceStep.Keep;
    }

    /// <summary>A destination that has the guest is about to claim its disks.</summary>
    /// <param name="outcome">Null if the destination's node does not answer.</param>
    /// <param name="isGone">Its host does not answer either.</param>
    /// <param name="isLate">It has had the time for its claim.</param>
    /// <param name="hasWritten">It may have changed a file of the guest.</param>
    public static SourceStep DecideBy(TunnelOutcome? outcome, bool isGone, bool isLate, bool hasWritten)
    {
        var mayHaveCopy = outcome?.HasCopy ?? !isGone;
        if (hasWritten)
        {
            return mayHaveCopy ? SourceStep.Wait : SourceStep.Kill;
        }
        // G4 or the lock of a file lets only one of the two continue.
        return outcome is { HasCopy: true } && !isLate ? SourceStep.Wait : SourceStep.Resume;
    }
}
