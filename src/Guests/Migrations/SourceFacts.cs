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
            // On a LUN, the destination gets no disk of a guest that runs here.
            return Note.HasFiles ? SourceStep.AskDestination : SourceStep.Resume;
        }
        return HasSilence || Uses.Any(use => use.Leaves) ? SourceStep.Wait : SourceStep.Keep;
    }

    /// <summary>For a guest with files. Its QEMU on the destination takes their locks and writes, without asking any node.</summary>
    /// <param name="outcome">Null if the destination's node does not answer.</param>
    /// <param name="isGone">Its host does not answer either.</param>
    public static SourceStep DecideBy(TunnelOutcome? outcome, bool isGone) => outcome switch
    {
        null => isGone ? SourceStep.Kill : SourceStep.Wait,
        { HasCopy: true } => SourceStep.Wait,
        { MayHaveRun: true } => SourceStep.Kill,
        _ => SourceStep.Resume,
    };
}
