using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Reads a chain of qcow2 files as one disk. Backing file names in the headers are ignored.</summary>
sealed class LayeredDisk : IImageFile
{
    /// <summary>The top layer is first.</summary>
    readonly List<BackupLayer> layers = [];

    public long SizeBytes => layers[0].SizeBytes;

    public bool HasChanged => layers.Exists(layer => layer.File.HasChanged);

    /// <param name="files">The full backup first.</param>
    public static async Task<LayeredDisk> OpenAsync(IEnumerable<string> files, Func<string, IImageFile> open)
    {
        var disk = new LayeredDisk();
        try
        {
            foreach (var file in files)
            {
                await disk.AddAsync(file, open(file));
            }
            return disk;
        }
        catch
        {
            disk.Dispose();
            throw;
        }
    }

    /// <summary>Adds a file as the new top layer, and takes ownership of it.</summary>
    public Task AddAsync(string name, IImageFile file)
    {
        layers.Insert(0, new BackupLayer(name, file));
        return layers[0].LoadAsync();
    }

    /// <summary>Hashes the top file while it is read. <see cref="VerifyAsync"/> throws the given error if the checksum differs.</summary>
    public void Expect(string sha256, Refusal mismatch) => layers[0].File = new HashedFile(layers[0].File, sha256, mismatch);

    public Task VerifyAsync() => layers[0].File.VerifyAsync();

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        while (buffer.Length > 0)
        {
            var (layer, end) = Locate(offsetBytes);
            var piece = buffer[..(int)Math.Min(buffer.Length, end - offsetBytes)];
            if (layer is null)
            {
                piece.Span.Clear();
            }
            else
            {
                await layer.ReadAsync(offsetBytes, piece);
            }
            offsetBytes += piece.Length;
            buffer = buffer[piece.Length..];
        }
    }

    public (bool IsData, long EndBytes) RunAt(long offsetBytes)
    {
        var (layer, end) = Locate(offsetBytes);
        return (layer is not null, end);
    }

    public void Dispose() => layers.ForEach(layer => layer.File.Dispose());

    /// <returns>The layer that holds the data, or null for zeros; and the disk offset at which this run ends.</returns>
    (BackupLayer? Layer, long End) Locate(long offsetBytes)
    {
        var end = SizeBytes;
        // An older layer may have a smaller virtual size.
        foreach (var layer in layers.TakeWhile(layer => offsetBytes < layer.SizeBytes))
        {
            var extent = layer.ExtentAt(offsetBytes);
            end = Math.Min(end, extent.Start + extent.Length);
            if (extent.Kind != MapKind.Unallocated)
            {
                return (extent.Kind == MapKind.Zero ? null : layer, end);
            }
        }
        return (null, end);
    }
}
