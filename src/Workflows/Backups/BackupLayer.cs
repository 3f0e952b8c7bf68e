using System.Buffers;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Workflows.Backups;

/// <summary>One qcow2 file of a backup chain, whose clusters may be compressed with zstd.</summary>
sealed class BackupLayer(string name, IImageFile file) : MappedLayer(file)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    /// <summary>In the map, the offset of a compressed extent is the index of its first entry here.</summary>
    readonly List<(long Offset, int Length)> frames = [];

    /// <param name="isLowest">Whether the file must be a full backup.</param>
    public async Task LoadAsync(bool isLowest)
    {
        try
        {
            var (image, next) = (await Qcow2Image.OpenAsync(File), 0L);
            if (isLowest && image.Extensions.NeedsBase)
            {
                throw Refusal.Damaged($"{name} holds only part of a disk, but its manifest names no base. Replace both from a copy.");
            }
            SizeBytes = image.Header.VirtualSizeBytes;
            await foreach (var extent in Qcow2Map.ReadAsync(image, (offset, length) => frames.Add((offset, (int)length))))
            {
                Map.Add(extent.Kind == MapKind.Compressed ? extent with { Offset = next } : extent);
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

    public override async ValueTask ReadCompressedAsync(long offsetBytes, Memory<byte> buffer)
    {
        var extent = ExtentAt(offsetBytes);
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
