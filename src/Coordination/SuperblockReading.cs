using OvirtSpm.Formats;

namespace OvirtSpm.Coordination;

/// <summary>The pool's identity, and where records lie in the volume <c>spm</c>.</summary>
/// <param name="FirstError">Why the first superblock is not believed while the second one serves; None when all is well.</param>
readonly record struct SuperblockReading(Superblock Superblock, RecordError FirstError)
{
    /// <param name="path">Of the domain, for people.</param>
    /// <exception cref="Refusal">Neither of the two can be believed.</exception>
    public static async Task<SuperblockReading> ReadAsync(ILeaseArea spm, Guid domain, string path)
    {
        var sector = new byte[spm.SectorSize];
        await spm.ReadAsync(SpmLayout.SuperblockOffsetBytes, sector);
        var first = Superblock.TryParse(sector, domain, out var superblock);
        var error = first;
        if (error is RecordError.Empty or RecordError.WrongMagic or RecordError.WrongChecksum)
        {
            // Damaged, not strange: the second one was written first and says the same. What a later version or another
            // pool wrote is never worked around.
            await spm.ReadAsync(SpmLayout.SuperblockCopyOffsetBytes, sector);
            error = Superblock.TryParse(sector, domain, out superblock) == RecordError.None ? RecordError.None : error;
        }
        return error == RecordError.None ? new(superblock!, first) : throw Refusal.Damaged(
            $"{path}: sector 0 of the volume 'spm' is not valid: {Explanation.Of(error)} ({error}), and the backup superblock cannot " +
            "replace it. See 'spm domain check --lun', and use the version of spm that created this domain.");
    }
}
