namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Reads a disk directly, without QEMU.</summary>
/// <param name="name">The disk's name, for error messages.</param>
sealed class RawFileDisk(string name, IImageFile file, long sizeBytes) : IRawDisk
{
    public long SizeBytes => sizeBytes;

    public IImageFile File => file;

    /// <summary>Disposed together with this disk; null if the caller keeps the file open.</summary>
    public IDisposable? Owner { get; init; }

    /// <summary>The advice to append to a read error.</summary>
    public string Advice { get; init; } = " Copy or download it again.";

    /// <summary>Opens an image file, of which the caller keeps ownership.</summary>
    /// <returns>Null if the image is left to QEMU.</returns>
    public static async Task<IRawDisk?> TryOpenAsync(ImageSource source)
    {
        if (source.Format == DiskFormat.Raw)
        {
            return new RawFileDisk(source.Name, source.File, source.VirtualSizeBytes);
        }
        if (source.Format != DiskFormat.Qcow2 || await MappedLayer.TryOfQcow2Async(source.File) is not { } layer)
        {
            return null;
        }
        return new RawFileDisk(source.Name, new LayeredImage { Layers = { layer } }, layer.SizeBytes);
    }

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop) =>
        ReadAsync(new DiskPiece([new(offsetBytes, buffer.Length, Zero: false)], buffer));

    public async Task ReadAsync(DiskPiece piece)
    {
        try
        {
            await file.ReadAsync(piece);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"{name} cannot be read: {failed.Message.TrimEnd('.')}.{Advice}");
        }
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop)
    {
        List<DiskRun> runs = [];
        for (var at = 0L; at < SizeBytes; at = runs[^1].Start + runs[^1].Length)
        {
            var (isData, end) = file.RunAt(at);
            if (runs is [.., var last] && last.Zero != isData)
            {
                runs[^1] = last with { Length = end - last.Start };
                continue;
            }
            runs.Add(new DiskRun(at, end - at, Zero: !isData));
        }
        return Task.FromResult<IReadOnlyList<DiskRun>>(runs);
    }

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) => throw new NotSupportedException();

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => throw new NotSupportedException();

    public Task FlushAsync(CancellationToken stop) => throw new NotSupportedException();

    public ValueTask DisposeAsync()
    {
        Owner?.Dispose();
        return ValueTask.CompletedTask;
    }
}
