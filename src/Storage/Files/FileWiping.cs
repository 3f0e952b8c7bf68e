namespace OvirtSpm.Storage.Files;

/// <summary>Overwrites the file of a deleted volume with zeros before its space is free.</summary>
/// <remarks>
/// Only where something was written: a thin disk of 8 TiB must not fill the file system to be wiped. Real zeros, since a file system that is asked to
/// zero a range only notes it. One that never writes in place (btrfs, ZFS, many servers) keeps the old blocks all the same.
/// </remarks>
static class FileWiping
{
    /// <summary>What a successor goes on with, in the workshop: the name of the volume follows.</summary>
    public const string Prefix = "wipe.";

    const int StepBytes = 1 << 20;

    /// <param name="path">Of the file; nothing there is fine.</param>
    public static async Task RunAsync(FileTerm term, string path, IProgress<double>? progress)
    {
        if (await term.Share.LookAsync(path) is not { Kind: EntryKind.File, SizeBytes: > 0 })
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
