using OvirtSpm.Formats;

namespace OvirtSpm.Coordination;

/// <summary>The superblock as read from the <c>spm</c> volume: the pool's identity and the layout of its records.</summary>
/// <param name="FirstError">Why the primary superblock is invalid if the backup is in use; otherwise None.</param>
readonly record struct SuperblockReading(Superblock Superblock, RecordError FirstError)
{
    /// <param name="path">The domain's path, for error messages.</param>
    /// <exception cref="Refusal">The primary superblock is invalid and the backup cannot replace it.</exception>
    public static async Task<SuperblockReading> ReadAsync(ILeaseArea spm, Guid domain, string path)
    {
        var sector = new byte[spm.SectorSize];
        await spm.ReadAsync(SpmLayout.SuperblockOffsetBytes, sector);
        var first = Superblock.TryParse(sector, domain, out var superblock);
        var error = first;
        if (error is RecordError.Empty or RecordError.WrongMagic or RecordError.WrongChecksum)
        {
            // The primary is damaged, so use the backup, which was written first with the same contents. Never fall back if the primary
            // belongs to a later version or another pool.
            await spm.ReadAsync(SpmLayout.SuperblockCopyOffsetBytes, sector);
            error = Superblock.TryParse(sector, domain, out superblock) == RecordError.None ? RecordError.None : error;
        }
        return error == RecordError.None ? new(superblock!, first) : throw Refusal.Damaged(
            $"{path}: sector 0 of the volume 'spm' is not valid: {Explanation.Of(error)} ({error}), and the backup superblock cannot " +
            "replace it. See 'spm domain check --domain PATH', and use the version of spm that created this domain.");
    }
}
