using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Files;

/// <summary>Recovers an open creation: it is done if the metadata file exists, and otherwise its files are removed.</summary>
/// <param name="tidy">Called after a rollback, because the parent of a removed snapshot layer becomes a leaf again.</param>
sealed class CreatedRule(FileTerm term, FileRemoval removal, Func<Task> tidy) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.Create;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        var outcome = OperationOutcome.Done;
        if (term.Volumes.File(operation.Volume) is not { HasText: true })
        {
            // Removal is safe: the creation was not acknowledged, and no file of that name existed before it.
            await removal.ResumeAsync(operation);
            await tidy();
            outcome = OperationOutcome.Undone;
        }
        term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}

/// <summary>Recovers an open deletion: if the metadata file is gone, the remaining files are removed.</summary>
/// <param name="tidy">Called after the deletion, because the parent may have become a leaf again.</param>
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
        term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}
