using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Imports;

/// <summary>Downloads, verifies and decompresses an image into a temporary file.</summary>
/// <param name="typed">A path or a web address.</param>
/// <param name="sizeBytes">From <c>--size</c>, or 0.</param>
sealed class ImageFetch(string typed, string format, string? typedChecksum, long sizeBytes, bool quiet) : IDisposable
{
    const string Prefix = "spm-import-";

    readonly Uri? address = WebDownload.AddressOf(typed);
    readonly string name = WebDownload.AddressOf(typed) is { } web ? WebDownload.NameOf(web) : typed;
    readonly TaskCompletionSource<ArrivingImage> arriving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    ScratchDirectory? directory;
    SparseFile? image;

    /// <summary>The path, or the address without its credentials.</summary>
    public string Name => name;

    public bool IsNeeded => address is not null || MayBeCompressed || typedChecksum is not null;

    /// <summary>Completes during <see cref="RunAsync"/> if the image can be read while it is unpacked; otherwise never.</summary>
    public Task<ArrivingImage> Arriving => arriving.Task;

    /// <remarks>A tree is unpacked by its domain.</remarks>
    bool MayBeCompressed => format != "tree" && (address is not null
        || File.Exists(name) && Path.GetExtension(name).ToLowerInvariant() is ".gz" or ".xz" or ".zst" or ".zstd");

    long StatedBytes => format == "ova" ? 0 : sizeBytes;

    /// <returns>The temporary file.</returns>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        var file = address is null ? Path.GetFileName(name) : Uri.UnescapeDataString(address.Segments[^1]);
        var checksum = typedChecksum is null ? null : await Checksum.ResolveAsync(typedChecksum, file, stop);
        var download = address is null ? null : new WebDownload(address);
        await using var source = download ?? (Stream)File.OpenRead(name);
        await (download?.OpenAsync(stop) ?? Task.CompletedTask);
        // A server may mislabel an image; a checksum settles that.
        if (download is { IsWebPage: true } && checksum is null)
        {
            throw Refusal.Conflict($"{name} is a web page, not a disk image. Use the address of the file itself, one that needs no login.");
        }
        var length = source.CanSeek ? source.Length : download?.SizeBytes ?? 0;
        var path = await TerminalProgress.RunAsync(download is null ? "unpacking" : "downloading", quiet, progress =>
        {
            void Report(long read) => progress.Report(length > 0 ? (double)read / length : 0);
            return download is null ? UnpackAsync(new Unpacking(source, name, checksum, Report, stop), name, Task.CompletedTask)
                : DownloadAsync(download, checksum, Report, stop);
        });
        return download is { IsOpenEnded: true } && checksum is null && image is null ? throw Refusal.Conflict(
            $"the server does not report the length of {name}, so a truncated download would go unnoticed. Specify --checksum.") : path;
    }

    public void Dispose()
    {
        image?.Dispose();
        directory?.Dispose();
    }

    /// <summary>The download runs ahead of its decompression, so the checksum and the unpacked size are known early.</summary>
    async Task<string> DownloadAsync(WebDownload download, Checksum? checksum, Action<long> progress, CancellationToken stop)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var (path, mark) = (Temporary("download"), new byte[Packing.LongestMark]);
        using var file = new SparseFile(path, name, StatedBytes);
        var fetching = new Unpacking(download, name, checksum, read => progress(read), ended.Token)
            .WriteAsync(file, mayBeCompressed: false);
        try
        {
            await file.Reader.ReadAsync(0, mark);
            if (!MayBeCompressed || Packing.Of(mark) is null)
            {
                await fetching;
                return path;
            }
            // From here on, the bar follows the decompression.
            (var report, progress) = (progress, _ => { });
            var unpacked = await UnpackAsync(new Unpacking(file.Reader.Follow(), name, null, report, stop), path, fetching);
            File.Delete(path);
            return unpacked;
        }
        finally
        {
            await ended.CancelAsync();
            await Task.WhenAny(fetching);
        }
    }

    /// <param name="fetching">Completes when the file <paramref name="packed"/> is whole.</param>
    async Task<string> UnpackAsync(Unpacking unpacking, string packed, Task fetching)
    {
        image = new SparseFile(Temporary("image"), name, StatedBytes);
        var writing = unpacking.WriteAsync(image, MayBeCompressed);
        try
        {
            // Not during the download: an upload that is open for an hour would not survive a handover.
            if (await Task.WhenAny(fetching, writing) == fetching && fetching.IsCompletedSuccessfully
                && await ArrivingAsync(packed, image.Reader) is { } early)
            {
                arriving.SetResult(early);
            }
        }
        finally
        {
            await writing;
        }
        await fetching;
        return Temporary("image");
    }

    /// <summary>An upload declares its size first. A qcow2 header has it; for a raw disk, only xz records it reliably.</summary>
    async Task<ArrivingImage?> ArrivingAsync(string packed, GrowingFile unpacked)
    {
        if (!MayBeCompressed || format != "raw")
        {
            return MayBeCompressed && format == "qcow2" ? await ArrivingImage.Qcow2Async(unpacked) : null;
        }
        using var file = ImageFile.Open(packed);
        return await Packing.OfAsync(file) is { Program: "xz" } && await XzIndex.UnpackedBytesAsync(file) is > 0 and var bytes
            ? ArrivingImage.Raw(unpacked, bytes) : null;
    }

    /// <summary>A path in a directory that is deleted on disposal.</summary>
    public string Temporary(string file)
    {
        // Not /tmp, which is often in memory.
        var root = Environment.GetEnvironmentVariable("TMPDIR") is { Length: > 0 } chosen ? Path.GetFullPath(chosen) : "/var/tmp";
        if (directory is null)
        {
            ScratchDirectory.RemoveLeftovers(root, Prefix);
            directory = ScratchDirectory.Create(root, Prefix);
        }
        return directory.At(file);
    }
}
