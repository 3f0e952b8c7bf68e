using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Block.Spm.Recovery;

/// <summary>
/// Rolls back an interrupted creation. It was never acknowledged, and only its caller knows whether the volume is still wanted.
/// </summary>
/// <remarks>
/// <code>
/// the LV does not exist            undone
/// tagged OVIRT_VOL_INITIALIZING    undone: removed once no map lists its slot, as writes may be in flight (R10, R13)
/// otherwise                        done: the final tags were committed
/// </code>
/// </remarks>
/// <param name="tidy">Called after a rollback, because the parent of a removed snapshot layer becomes a leaf again.</param>
sealed class CreateRule(SpmTerm term, VolumeRemoval removal, Func<Task> tidy) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.Create;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        var volume = term.Volumes.Find(operation.Volume);
        if (volume?.Tags.Initializing == true)
        {
            await removal.RemoveLeftoverAsync(volume);
            await tidy();
            return OperationOutcome.Undone;
        }
        var outcome = volume is null ? OperationOutcome.Undone : OperationOutcome.Done;
        term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}
