namespace OvirtSpm.Storage.Files;

/// <summary>Reads the SPM's announcements of changes (R54), and detects from them that the directory has gone back in time (R57).</summary>
/// <remarks>
/// A term writes its announcements one after another, and ends if one fails, so its count never falls. A failed write could land in a
/// later term, so an earlier epoch counts only if the settings, which a rename commits (F1), have gone back too.
/// </remarks>
sealed class AnnouncementWatch(FileDomain domain)
{
    readonly Lock gate = new();
    SlotChanges? newest;

    /// <summary>Records an announcement that is durable.</summary>
    public void Observe(SlotChanges changes)
    {
        lock (gate)
        {
            if (newest is null || (changes.Epoch, changes.Count).CompareTo((newest.Epoch, newest.Count)) > 0)
            {
                newest = changes;
            }
        }
    }

    /// <param name="spm">The file of the records; null for the one that the domain has open.</param>
    /// <returns>Null if no SPM has announced anything.</returns>
    /// <exception cref="IOException">The storage failed.</exception>
    public async Task<SlotChanges?> ReadAsync(ILeaseArea? spm = null)
    {
        var known = Volatile.Read(ref newest);
        var sector = new byte[domain.SectorSize];
        await (spm ?? domain.Spm).ReadAsync(SpmLayout.SlotChangesOffsetBytes, sector);
        SlotChanges.TryParse(sector, domain.Superblock.Pool, out var found);
        if (known is not null && await FindLossAsync(known, found) is { } evidence)
        {
            domain.Halt.Raise(evidence);
        }
        if (found is not null)
        {
            Observe(found);
        }
        return found;
    }

    async Task<string?> FindLossAsync(SlotChanges known, SlotChanges? found)
    {
        if (found?.Epoch > known.Epoch)
        {
            return null;
        }
        if (found?.Epoch == known.Epoch)
        {
            var lostChanges = $"it has {found.Count} changes of epoch {known.Epoch}, and this node has seen {known.Count}";
            return found.Count < known.Count ? lostChanges : null;
        }
        if (await domain.Share.ReadAsync(DomainFiles.Settings) is not { } text || !PoolSettings.TryParse(text, out var settings, out _))
        {
            return null;
        }
        var lostTerms = $"it is back at epoch {settings.Pool.Epoch}, and this node has seen epoch {known.Epoch}";
        return settings.Pool.Epoch < known.Epoch ? lostTerms : null;
    }
}
