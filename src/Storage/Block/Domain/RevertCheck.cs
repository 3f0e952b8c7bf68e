namespace OvirtSpm.Storage.Block.Domain;

/// <summary>R57: distinguishes a LUN that has gone back in time from late writes to its headers. Any thread may call it.</summary>
/// <remarks>
/// A commit's journal block is durable before a header names the commit (R2), and a late write replaces a header, not that block (R18).
/// </remarks>
sealed class RevertCheck(PoolDomain domain)
{
    /// <summary>Examines a read of the metadata. It makes further requests only if no header has the commit that was expected.</summary>
    /// <param name="expected">The value of <see cref="SeenMetadata.Journaled"/> before the read began.</param>
    /// <returns>Whether the storage has been reverted.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public async ValueTask<bool> ExamineAsync(VolumeGroupRead read, MetadataVersion expected)
    {
        if (read.Group is { } group && group.Uuid == domain.Group.Uuid)
        {
            domain.Seen.NoteJournaled(group);
        }
        return read.Copies.Max(copy => copy.Version) < expected ? await RunAsync() : domain.Halt.IsRaised;
    }

    /// <inheritdoc cref="ExamineAsync"/>
    public async ValueTask<bool> RunAsync()
    {
        var known = domain.Seen.Journaled;
        // The headers are read again after the journal, because an SPM may have repaired them, and gone on, while this host was stalled.
        if (!domain.Halt.IsRaised && await ReadOlderAsync(known) is not null && await domain.Journal.EndsBeforeAsync(known)
            && await ReadOlderAsync(known) is { } found)
        {
            domain.Halt.Raise($"its metadata is back at {found}, and its journal lacks {known}, which this node has seen");
        }
        return domain.Halt.IsRaised;
    }

    async ValueTask<MetadataVersion?> ReadOlderAsync(MetadataVersion known)
    {
        var group = (await domain.Lun.ReadGroupAsync()).Group;
        return group is not null && group.Uuid == domain.Group.Uuid && group.Version < known ? group.Version : null;
    }
}
