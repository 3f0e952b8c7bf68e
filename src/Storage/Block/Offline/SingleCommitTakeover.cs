namespace OvirtSpm.Storage.Block.Offline;

/// <summary>
/// A takeover that makes one commit and starts no term, for commands that change the layout on which the journal depends.
/// </summary>
static class SingleCommitTakeover
{
    /// <summary>
    /// Allows the commit only if the journal has no open operations and no lost commits, because this commit is not journaled.
    /// </summary>
    public static async ValueTask<TakeOverBasis> NothingOpenAsync(this JournalPlace place, PoolDomain domain, VolumeGroup found, PoolFence fence, Func<VolumeGroupDraft, string?> change)
    {
        var journal = await place.ReadAsync(found);
        var objection = domain.MovedSince(found)
            ?? (journal.LostAbove(found.Epoch ?? 0, found.Seqno).Count > 0
                ? "the journal records commits that are missing from the metadata" : null)
            ?? (journal.State().Open is { Count: > 0 } left
                ? $"{left.Count} operations are not complete ('spm journal show' lists them); start a node to complete them" : null)
            ?? (journal.HighestEpoch >= fence.Epoch ? $"the journal records epoch {journal.HighestEpoch}" : null);
        return new TakeOverBasis(Journal: null, objection, change);
    }
}
