namespace OvirtSpm.Storage.Block.Spm.Recovery;

/// <summary>
/// R6b: if late writes have reverted or destroyed the headers, points them back to the newest intact text that the journal records.
/// </summary>
/// <remarks>
/// A text is restored only if it is intact, and the journal shows that its SPM continued after it, this node has read it, or no copy is
/// readable. A foreign text is never replaced, because it may be intentional (R22).
/// </remarks>
static class HeaderRescue
{
    /// <param name="read">The metadata that the headers currently point to.</param>
    /// <param name="journal">The journal, evaluated against the text of <paramref name="read"/>.</param>
    /// <returns>A message that describes the repair; null if none was made.</returns>
    /// <exception cref="IOException">The device failed.</exception>
    public static async ValueTask<string?> RestoreAsync(PoolDomain domain, VolumeGroupRead read, JournalReading journal, PoolFence fence)
    {
        if (journal.HighestEpoch >= fence.Epoch || journal.Later is not null)
        {
            return null;
        }
        foreach (var block in Lost(domain, read, journal).Reverse())
        {
            var (version, commit) = (new MetadataVersion(block.Position.Epoch, block.Commit!.Value.Seqno), block.Commit.Value);
            var text = new NamedText(version, commit.SizeBytes, commit.Checksum, [commit.FirstPlace, commit.SecondPlace]);
            switch (await LostHeaders.RestoreAsync([domain.Lun.Metadata], read, text, domain.Group.Uuid, fence))
            {
                case null:
                    return $"the metadata headers pointed to {read.Group?.Version.ToString() ?? "no metadata"}, but the journal records " +
                        $"{version}, which is intact: the headers now point to it again (R6b)";
                case { Length: > 0 }:
                    return null;
            }
        }
        return null;
    }

    static IEnumerable<JournalBlock> Lost(PoolDomain domain, VolumeGroupRead read, JournalReading journal) => read.Group switch
    {
        { HasTripwire: true } group when group.Uuid == domain.Group.Uuid =>
            journal.LostAbove(group.Epoch ?? 0, group.Seqno, headersLost: HasSeenLastCommit(domain, journal)),
        null when read.Copies.Count > 0 && read.Copies.All(copy => copy.State is CopyState.BadHeader or CopyState.BadText or CopyState.Ignored) => journal.Commits,
        _ => [],
    };

    /// <summary>Whether this node has read the journal's last, unconfirmed commit. If so, it accepts nothing older (R5).</summary>
    static bool HasSeenLastCommit(PoolDomain domain, JournalReading journal) =>
        journal.Log?.Unsettled is { Commit: { } commit } last
        && domain.Seen.Newest == new MetadataVersion(last.Position.Epoch, commit.Seqno);
}
