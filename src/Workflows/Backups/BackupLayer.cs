using System.Buffers;
using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Workflows.Backups;

/// <summary>One qcow2 file of a backup chain, with its allocation map.</summary>
sealed class BackupLayer(string name, IImageFile file)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    static readonly Comparer<MapExtent> ByStart = Comparer<MapExtent>.Create((one, other) => one.Start.CompareTo(other.Start));

    /// <summary>The offset of a compressed extent is the index of its first entry in <see cref="frames"/>.</summary>
    readonly List<MapExtent> map = [];
    readonly List<(long Offset, int Length)> frames = [];

    public IImageFile File { get; set; } = file;

    public long SizeBytes { get; private set; }

    public async Task LoadAsync()
    {
        try
        {
            var (image, next) = (await Qcow2Image.OpenAsync(File), 0L);
            SizeBytes = image.Header.VirtualSizeBytes;
            await foreach (var extent in Qcow2Map.ReadAsync(image, (offset, length) => frames.Add((offset, (int)length))))
            {
                map.Add(extent.Kind == MapKind.Compressed ? extent with { Offset = next } : extent);
                next += extent.Kind == MapKind.Compressed ? image.Header.ClustersOf(extent.Length) : 0;
            }
            if (frames is [])
            {
                return;
            }
            if (image.Header is not { Compression: Qcow2Compression.Zstd, ClusterBytes: Cluster, HasExtendedL2: false })
            {
                throw Refusal.Unsupported($"{name} was compressed by another program. Use 'spm volume import'.");
            }
            Zstd.Require();
        }
        catch (Qcow2Refused refused)
        {
            throw Refusal.Damaged($"{name}: {refused.Message}. Replace it from a copy, or delete it to start a new chain.");
        }
    }

    public MapExtent ExtentAt(long offsetBytes)
    {
        var index = map.BinarySearch(new MapExtent(offsetBytes, 0, default, null), ByStart);
        return map[index < 0 ? ~index - 1 : index];
    }

    /// <summary>Reads from within one extent that has data.</summary>
    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer)
    {
        var extent = ExtentAt(offsetBytes);
        if (extent.Kind == MapKind.Data)
        {
            await File.ReadAsync(extent.Offset!.Value + offsetBytes - extent.Start, buffer);
            return;
        }
        // An L2 entry can describe a frame of up to two clusters.
        using var scratch = MemoryPool<byte>.Shared.Rent(3 * Cluster);
        for (var at = offsetBytes - extent.Start; buffer.Length > 0;)
        {
            var (offset, length) = frames[(int)(extent.Offset!.Value + at / Cluster)];
            var stored = scratch.Memory.Slice(Cluster, (int)Math.Clamp(File.SizeBytes - offset, 0, length));
            await File.ReadAsync(offset, stored);
            if (!Zstd.TryDecompress(stored.Span, scratch.Memory.Span[..Cluster]))
            {
                throw new IOException($"the compressed cluster at byte {offset} of {name} is damaged.");
            }
            var count = (int)Math.Min(buffer.Length, Cluster - at % Cluster);
            scratch.Memory.Slice((int)(at % Cluster), count).CopyTo(buffer);
            at += count;
            buffer = buffer[count..];
        }
    }
}
