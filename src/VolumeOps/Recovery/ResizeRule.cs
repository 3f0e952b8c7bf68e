namespace OvirtSpm.VolumeOps.Recovery;

/// <summary>Completes an interrupted resize. The header may already have the larger size, and is never shrunk.</summary>
/// <remarks>
/// <code>
/// the volume is gone                    rolled back
/// its slot has the new size             done
/// otherwise                             header and slot are written again, once the volume is not in use
/// </code>
/// </remarks>
sealed class ResizeRule(ImageWork work, Func<ImageResize> resize) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.Resize;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        if (work.Find(operation.Volume) is not { } volume)
        {
            work.End(operation, OperationOutcome.Undone);
            return OperationOutcome.Undone;
        }
        await resize().ResumeAsync(volume, operation);
        return OperationOutcome.Done;
    }
}
