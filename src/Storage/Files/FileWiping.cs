namespace OvirtSpm.Storage.Files;

/// <summary>Overwrites the file of a deleted volume with zeros before its space is free.</summary>
/// <remarks>
/// Only ranges with data are overwritten, so that wiping a sparse 8 TiB disk does not fill the file system. Real zeros are written, because
/// a request to zero a range only updates metadata. A copy-on-write file system (btrfs, ZFS, many servers) keeps the old blocks regardless.
/// On XFS, the zeros need new blocks wherever the file still shares its own with a clone.
/// </remarks>
static class FileWiping
{
    /// <summary>Precedes the volume name in the staging directory, so that a successor can resume the wipe.</summary>
    public const string Prefix = "wipe.";

    const int StepBytes = 1 << 20;

    /// <param name="path">The file to wipe, which need not exist.</param>
    public static async Task RunAsync(FileTerm term, string path, IProgress<double>? progress)
    {
        if (await term.Share.StatAsync(path) is not { Kind: EntryKind.File, SizeBytes: > 0 })
        {
            return;
        }
        var sector = term.Domain.SectorSize;
        using var file = term.Share.OpenFile(path, readOnly: false, sector, 0);
        var ranges = (await file.DataAsync()).Select(range => (Begin: range.OffsetBytes / sector * sector, End: Math.Min((range.OffsetBytes + range.LengthBytes + sector - 1) / sector * sector, file.Data.SizeBytes))).ToList();
        var (zeros, all, done) = (new byte[StepBytes], Math.Max(1, ranges.Sum(range => range.End - range.Begin)), 0L);
        foreach (var (begin, end) in ranges)
        {
            for (var at = begin; at < end; at += StepBytes)
            {
                if (!term.Fence.MayWrite())
                {
                    throw Refusal.Unknown("this host lost the SPM role while wiping a deleted volume. The volume is deleted; "
                        + "the current SPM completes the wipe.");
                }
                var length = (int)Math.Min(StepBytes, end - at);
                await file.Data.WriteAsync(at, zeros.AsMemory(0, length));
                progress?.Report((double)(done += length) / all);
            }
        }
        await file.Data.FlushAsync();
    }
}
