using System.Collections.Immutable;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>One change queued for the next commit.</summary>
/// <param name="Apply">
/// Edits the draft without I/O and returns the outcome; a failed edit must leave the draft unchanged. It runs a second time if the metadata
/// has to be reread.
/// </param>
/// <param name="Records">The journal records to write with the commit, if the change is accepted.</param>
sealed record PoolRequest(string What, Func<VolumeGroupDraft, EditOutcome> Apply, ImmutableArray<JournalRecord> Records)
{
    readonly TaskCompletionSource<PoolResult> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>R42: the first device, if its second metadata copy must move before the change.</summary>
    public GrownPhysicalVolume? Grown { get; init; }

    public Task<PoolResult> Answer => answer.Task;

    public void Complete(PoolResult result) => answer.TrySetResult(result);
}
