namespace OvirtSpm.Storage.Files;

/// <summary>Overwrites the file of a deleted volume with zeros before its space is free.</summary>
/// <remarks>
/// Only ranges with data are overwritten, so that wiping a sparse 8 TiB disk does not fill the file system. Real zeros are written, because
/// a request to zero a range only updates metadata. A copy-on-write file system (btrfs, ZFS, many servers) keeps the old blocks regardless.
/// Wherever the file still shares its blocks with a clone, the zeros need new ones. So the file is wiped from its end, and is cut off
/// behind each part that has been flushed.
/// </remarks>
static class FileWiping
{
    /// <summary>Precedes the volume name in the staging directory, so that a successor can resume the wipe.</summary>
    public const string Prefix = "wipe.";

    const int StepBytes = 1 << 20;

    /// <summary>The most space that a wipe can take from the pool.</summary>
    const int PartBytes = 16 << 20;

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
        var cutAtDone = 0L;
        foreach (var (begin, end) in ranges.AsEnumerable().Reverse())
        {
            for (var stepEnd = end; stepEnd > begin; stepEnd -= StepBytes)
            {
                if (!term.Fence.MayWrite())
                {
                    throw Refusal.Unknown("this host lost the SPM role while wiping a deleted volume. The volume is deleted; "
                        + "the current SPM completes the wipe.");
                }
                if (done - cutAtDone >= PartBytes)
                {
                    await file.Data.FlushAsync();
                    await file.ResizeAsync(stepEnd);
                    cutAtDone = done;
                }
                var length = (int)Math.Min(StepBytes, stepEnd - begin);
                await file.Data.WriteAsync(stepEnd - length, zeros.AsMemory(0, length));
                done += length;
                progress?.Report((double)done / all);
            }
        }
        await file.Data.FlushAsync();
    }
}
