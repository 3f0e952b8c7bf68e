namespace OvirtSpm.VolumeOps.Recovery;

/// <summary>
/// Resumes a merge whose parent was already set to ILLEGAL. Before that step, no data has changed, so the merge is rolled back.
/// </summary>
/// <remarks>
/// <code>
/// the volume is gone                       done
/// it and its parent are both LEGAL         rolled back
/// either of them is ILLEGAL                resumed; see ImageMerge
/// </code>
/// </remarks>
sealed class MergeRule(ImageWork work, Func<ImageMerge> merge) : IRecoveryRule
{
    public OperationKind Kind => OperationKind.Merge;

    public async Task<OperationOutcome> EndAsync(JournalRecord.Begun operation)
    {
        if (work.Find(operation.Volume) is { } top)
        {
            return await merge().ResumeAsync(top, operation);
        }
        work.End(operation, OperationOutcome.Done);
        return OperationOutcome.Done;
    }
}
