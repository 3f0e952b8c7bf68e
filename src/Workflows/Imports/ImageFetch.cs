using System.Security.Cryptography;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;

namespace OvirtSpm.Workflows.Imports;

/// <summary>Downloads, verifies and decompresses an image into a temporary file.</summary>
/// <param name="typed">A path or a web address.</param>
/// <param name="sizeBytes">From <c>--size</c>, or 0.</param>
sealed class ImageFetch(WorkflowContext context, string typed, string format, string? typedChecksum, long sizeBytes) : IDisposable
{
    const string Prefix = "spm-import-";

    readonly Uri? address = WebDownload.AddressOf(typed);
    readonly string name = WebDownload.AddressOf(typed) is { } web ? WebDownload.NameOf(web) : typed;
    readonly TaskCompletionSource<ArrivingImage> arriving = new(TaskCreationOptions.RunContinuationsAsynchronously);
    ScratchDirectory? directory;
    SparseFile? image;
    IImageFile? verified;
    bool isDecompressed;

    /// <summary>The path, or the address without its credentials.</summary>
    public string Name => name;

    public bool IsNeeded => address is not null || MayBeCompressed || typedChecksum is not null;

    /// <summary>Valid after <see cref="RunAsync"/>.</summary>
    public bool IsDecompressed => isDecompressed;

    /// <summary>Completes during <see cref="RunAsync"/> if the image can be read while it is unpacked; otherwise never.</summary>
    public Task<ArrivingImage> Arriving => arriving.Task;

    /// <summary>The local file was modified after its checksum was compared.</summary>
    public bool HasChanged => verified?.HasChanged == true;

    /// <summary>
    /// A local file is unpacked only if its extension or declared format indicates it, because a guest controls the first bytes of a raw
    /// disk.
    /// </summary>
    /// <remarks>A container's tree archive is never unpacked here; the domain that receives it does that.</remarks>
    public bool MayBeCompressed => format != "tree" && (address is not null || File.Exists(name) && (format == "ova"
        || Path.GetExtension(name).ToLowerInvariant()
            is ".gz" or ".xz" or ".zst" or ".zstd" or ".bz2" or ".zip" or ".tar" or ".tgz" or ".txz" or ".tzst" or ".tbz" or ".tbz2"));

    long StatedBytes => format == "ova" ? 0 : sizeBytes;

    /// <returns>A temporary file, or the local file itself if it needs no copy.</returns>
    public async Task<string> RunAsync(CancellationToken stop)
    {
        var file = address is null ? Path.GetFullPath(name) : Uri.UnescapeDataString(address.AbsolutePath);
        var checksum = typedChecksum is null ? null : await Checksum.ResolveAsync(typedChecksum, file, stop);
        if (address is null)
        {
            return await ReadFileAsync(name, checksum, stop);
        }
        await using var download = new WebDownload(address, isVerified: checksum is not null);
        await download.OpenAsync(stop);
        // A server may mislabel an image as a web page, so with a checksum, let the checksum decide.
        if (download.IsWebPage && checksum is null)
        {
            throw Refusal.Conflict($"{name} is a web page, not a disk image. Use the address of the file itself, one that needs no login.");
        }
        var path = download.ContentEncoding is not null ? await DownloadEncodedAsync(download, checksum, stop)
            : await WithProgressAsync("downloading", download.SizeBytes ?? 0, report => DownloadAsync(download, checksum, report, stop));
        return download.IsOpenEnded && checksum is null && !isDecompressed ? throw Refusal.Conflict(
            $"the server does not report the length of {name}, so a truncated download would go unnoticed. Specify --checksum.") : path;
    }

    public void Dispose()
    {
        verified?.Dispose();
        image?.Dispose();
        directory?.Dispose();
    }

    Task<T> WithProgressAsync<T>(string what, long length, Func<Action<long>, Task<T>> work) =>
        context.WithBarAsync(what, progress => work(read => progress.Report(length > 0 ? (double)read / length : 0)));

    async Task<string> ReadFileAsync(string path, Checksum? checksum, CancellationToken stop)
    {
        await using var source = File.OpenRead(path);
        // Always copy a pipe, which can be read only once, and a tree, which the node reads later.
        verified = source.CanSeek && format != "tree" ? ImageFile.Open(path) : null;
        var isCopied = verified is null || MayBeCompressed && await Packing.OfAsync(verified) is not null;
        return await WithProgressAsync(isCopied ? "unpacking" : "verifying", source.CanSeek ? source.Length : 0, async report =>
        {
            var reading = new Unpacking(source, name, checksum, report, stop) { IsVerified = typedChecksum is not null };
            if (!isCopied && checksum is not null)
            {
                await reading.VerifyAsync();
            }
            var content = isCopied ? await UnpackAsync(reading, path, Task.CompletedTask) : path;
            isDecompressed |= reading.IsCompressed;
            return content;
        });
    }

    /// <summary>Servers declare a Content-Encoding for files that are stored compressed too, so the checksum may fit either form.</summary>
    async Task<string> DownloadEncodedAsync(WebDownload download, Checksum? checksum, CancellationToken stop)
    {
        if (download.ContentEncoding is not ("gzip" or "x-gzip" or "zstd"))
        {
            throw Refusal.Unsupported($"the server sends {name} with the Content-Encoding '{download.ContentEncoding}', which is not "
                + "supported. Download it with 'curl --compressed', and import the file.");
        }
        using var hash = IncrementalHash.CreateHash(checksum?.Algorithm ?? HashAlgorithmName.SHA256);
        using (var file = new SparseFile(Temporary("download"), name, StatedBytes))
        {
            isDecompressed = await WithProgressAsync("downloading", download.SizeBytes ?? 0, async report =>
            {
                var decoding = new Unpacking(download, name, null, report, stop) { IsVerified = checksum is not null, Hash = hash };
                await decoding.WriteAsync(file, mayBeCompressed: true);
                return decoding.IsCompressed;
            });
        }
        var isVerified = Convert.ToHexStringLower(hash.GetHashAndReset()) == checksum?.Hex;
        return await ReadFileAsync(Temporary("download"), isVerified ? null : checksum, stop);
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
            isDecompressed = true;
            var unpacking = new Unpacking(file.Reader.Follow(), name, null, report, stop) { IsVerified = checksum is not null };
            var unpacked = await UnpackAsync(unpacking, path, fetching);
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
            // Start the upload only after the download: one that stayed open for an hour could be lost to an SPM handover.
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

    /// <summary>
    /// Returns an image that can be uploaded while it is unpacked, or null. An upload must declare its size first: a qcow2 header has it,
    /// but for a raw disk only xz records it reliably.
    /// </summary>
    async Task<ArrivingImage?> ArrivingAsync(string packed, GrowingFile unpacked)
    {
        if (!MayBeCompressed || format != "raw")
        {
            return MayBeCompressed && format == "qcow2" ? await ArrivingImage.Qcow2Async(unpacked) : null;
        }
        using var file = ImageFile.Open(packed);
        return await Packing.OfAsync(file) is { Program: "xz" } && await XzIndex.UnpackedBytesAsync(file) is > 0 and var bytes
            && !await DiskArchive.IsArchiveAsync(unpacked) ? ArrivingImage.Raw(unpacked, bytes) : null;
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
