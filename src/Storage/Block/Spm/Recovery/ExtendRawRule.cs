using OvirtSpm.VolumeOps.Recovery;

namespace OvirtSpm.Storage.Block.Spm.Recovery;

/// <summary>Resumes an interrupted extend of a raw volume from the capacity in its slot, unless the volume is active.</summary>
/// <remarks>
/// <code>
/// the volume does not exist         undone
/// it has the requested capacity     done: zeroing had completed, and later guest data must not be zeroed
/// it is active                      undone: the new extents stay hidden beyond the capacity; the next extend zeroes them
/// a former SPM's map lists it       waits: that SPM's zeros may still be in flight (R13)
/// otherwise                         done: extends the LV, zeroes it and sets the capacity again
/// </code>
/// </remarks>
sealed class ExtendRawRule(SpmTerm term, ActivationMaps maps, VolumeExtension extension) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.ExtendRaw;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        if (term.Volumes.Find(operation.Volume) is not { Slot: { } slot, Tags.Slot: { } number } volume)
        {
            return End(operation, OperationOutcome.Undone);
        }
        if (slot.CapacityBytes >= operation.ToBytes)
        {
            return End(operation, OperationOutcome.Done);
        }
        if ((await maps.ReadAllAsync()).UsersOf(number)
            .Any(user => user.Use is SlotUse.ReadOnly or SlotUse.ReadWrite))
        {
            return End(operation, OperationOutcome.Undone);
        }
        await extension.ResumeRawAsync(volume, operation);
        return OperationOutcome.Done;
    }

    OperationOutcome End(JournalRecord.Begun operation, OperationOutcome outcome)
    {
        term.Journal.Enqueue(new JournalRecord.Ended(operation.Operation, outcome));
        return outcome;
    }
}
