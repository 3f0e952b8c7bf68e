using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Files;

/// <summary>A creation that a former SPM left open: whether the text is there decides it. What it had made went with its workshop, or goes now.</summary>
/// <param name="tidy">It may have been a snapshot, whose parent is a leaf again.</param>
sealed class CreatedRule(FileTerm term, FileRemoval removal, Func<Task> tidy) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.Create;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        var outcome = OperationOutcome.Done;
        if (term.Volumes.File(operation.Volume) is not { HasText: true })
        {
            // Nobody was told of it, and before it began there was no file of that name.
            await removal.ResumeAsync(operation);
            await tidy();
            outcome = OperationOutcome.Undone;
        }
        term.Journal.Later(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}

/// <summary>The same of a deletion: without its text the volume is gone, and the rest goes.</summary>
/// <param name="tidy">Its parent may be a leaf again.</param>
sealed class RemovedRule(FileTerm term, FileRemoval removal, Func<Task> tidy, OperationKind kind) : IRecoveryRule
{
    public OperationKind Kind => kind;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        var outcome = await removal.ResumeAsync(operation);
        if (outcome == OperationOutcome.Done)
        {
            await tidy();
        }
        term.Journal.Later(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}
