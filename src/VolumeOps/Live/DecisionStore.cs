using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.VolumeOps.Live;

/// <summary>G2: stores the commit decisions (verdicts) of live operations. Each host writes its own record, and the SPM reads it.</summary>
sealed class DecisionStore(IControlArea controlArea)
{
    readonly SemaphoreSlim writing = new(1);

    /// <exception cref="Refusal">Both copies of the record are damaged.</exception>
    public async Task<bool> HasAsync(int host, ulong operation) => (await ReadAsync(host)).Newest?.Operations.Contains(operation) ?? false;

    /// <summary>Updates both copies, so that later damage to one cannot bring back the previous record.</summary>
    /// <param name="mayBeLost">No volume has a mark of this host, so a damaged record can safely be replaced.</param>
    public async Task ChangeAsync(int host, ulong generation, Func<IEnumerable<ulong>, IEnumerable<ulong>> change, bool mayBeLost = false)
    {
        using var turn = await writing.EnterAsync();
        var copies = await ReadAsync(host, mayBeLost);
        var next = new DecisionRecord(
            controlArea.Superblock.Pool, host, generation, copies.NextSequence, [.. change(copies.Newest?.Operations ?? [])]);
        if (next.Operations.Count > DecisionRecord.MostOperations)
        {
            throw Refusal.Unavailable(
                $"{DecisionRecord.MostOperations} operations of this host are waiting for the SPM. Try again when they have finished.");
        }
        var sector = new byte[controlArea.Layout.SectorSize];
        next.Format(sector);
        await controlArea.Spm.WriteAsync(controlArea.Layout.DecisionOffsetBytes(host, copies.NextCopy), sector);
        await controlArea.Spm.WriteAsync(controlArea.Layout.DecisionOffsetBytes(host, 1 - copies.NextCopy), sector);
    }

    async Task<RecordCopies<DecisionRecord>> ReadAsync(int host, bool mayBeLost = false)
    {
        var (first, second) = (await ReadCopyAsync(host, 0), await ReadCopyAsync(host, 1));
        return first.IsDamaged && second.IsDamaged && !mayBeLost
            ? throw Refusal.Damaged(
                $"both copies of the commit decisions of host id {host} are damaged. " +
                "Its node rewrites them at startup if no volume is waiting for a decision.")
            : new RecordCopies<DecisionRecord>(first.Record, second.Record);
    }

    async Task<(DecisionRecord? Record, bool IsDamaged)> ReadCopyAsync(int host, int copy)
    {
        var sector = new byte[controlArea.Layout.SectorSize];
        await controlArea.Spm.ReadAsync(controlArea.Layout.DecisionOffsetBytes(host, copy), sector);
        var error = DecisionRecord.TryParse(sector, controlArea.Superblock.Pool, host, out var record);
        return (record, error is not (OvirtSpm.Formats.RecordError.None or OvirtSpm.Formats.RecordError.Empty));
    }
}
