using OvirtSpm.Qemu;

namespace OvirtSpm.Storage.Local.Sources.Trees;

/// <summary>Unpacks a container's root file system from an archive, in one pass.</summary>
/// <remarks>
/// Tar creates the files, because it handles owners, attributes and links; each entry is validated before tar receives it. The decompressor
/// parses untrusted input, so it runs as an unprivileged user.
/// </remarks>
/// <param name="shown">The archive's address without passwords, for messages.</param>
sealed class TreeSource(IImageFile file, string shown, bool allowDevices, TimeProvider clock) : ITemplateSource
{
    const int PieceBytes = 1 << 20;

    /// <summary>The text by which tar reports ENOSPC.</summary>
    const string Full = "No space left on device";

    static readonly string[] unpack = ["-x", "-f", "-", "--numeric-owner", "--same-owner", "--preserve-permissions", "--acls", "--xattrs", "--xattrs-include=*"];

    public long SizeBytes => 0;

    public async Task FillAsync(string path, IProgress<double> progress, CancellationToken stop)
    {
        var packed = new PackedStream(file, shown, new RisingProgress(progress));
        var packing = await Packing.OfAsync(file);
        await using var unpacker = packing is null ? null : new PipeTool(packing.Program, packing.Package, packing.Options, clock);
        await using var tar = new PipeTool("tar", "tar", [.. unpack, "-C", path], clock, createsFiles: true);
        using var cut = stop.Register(() =>
        {
            unpacker?.Kill();
            tar.Kill();
        });
        var feeding = unpacker is null ? Task.CompletedTask : FeedAsync(packed, unpacker, stop);
        try
        {
            if (await CopyAsync(unpacker?.Output ?? packed, unpacker, tar, feeding, stop) is { } why)
            {
                throw new Refusal(why.Contains(Full, StringComparison.Ordinal) ? RefusalCode.NoSpace : RefusalCode.Conflict,
                    $"cannot use {shown} as a tree: {why}. Nothing was kept.");
            }
        }
        finally
        {
            // Stop all reads before the caller closes the file.
            unpacker?.Kill();
            await Task.WhenAny(feeding);
        }
        await HostTool.RunAsync("coreutils", "sync", "-f", path);
    }

    /// <returns>Why the archive is rejected, as a clause for a message; null if it was unpacked completely.</returns>
    async Task<string?> CopyAsync(Stream from, PipeTool? unpacker, PipeTool tar, Task feeding, CancellationToken stop)
    {
        var archive = new ArchivePipe(from, tar.Input);
        string? why;
        try
        {
            why = await ArchiveCopy.RunAsync(archive, new TreeRules(allowDevices), stop);
            if (why is not null)
            {
                return why;
            }
            // Read to the end of the stream, so that the decompressor verifies its checksum.
            await from.CopyToAsync(Stream.Null, PieceBytes, stop);
        }
        catch (Exception failed) when (archive.IsRefused || archive.HasEnded || failed is InvalidDataException)
        {
            why = archive.HasEnded ? "it is truncated. Copy or download it again"
                : $"it is not an archive, or is damaged ({failed.Message.TrimEnd('.')}); tar, tar.gz, tar.xz and tar.zst are supported";
        }
        if (why is null || archive.HasEnded)
        {
            // Report a read or decompression error instead of the truncation that it caused.
            await feeding;
            why = unpacker is not null && await unpacker.EndAsync(stop) is { } damage
                ? $"it is damaged or truncated: {damage}. Copy or download it again" : why;
        }
        return (why is null || archive.IsRefused) && await tar.EndAsync(stop) is { } complaint ? $"tar could not unpack it: {complaint}" : why;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    static async Task FeedAsync(PackedStream packed, PipeTool unpacker, CancellationToken stop)
    {
        var buffer = new byte[PieceBytes];
        try
        {
            while (await packed.ReadAsync(buffer, stop) is > 0 and var count)
            {
                try
                {
                    await unpacker.Input.WriteAsync(buffer.AsMemory(0, count), stop);
                }
                catch (IOException)
                {
                    // The decompressor has exited and reports its own error.
                    return;
                }
            }
        }
        finally
        {
            await unpacker.Input.DisposeAsync();
        }
    }
}
