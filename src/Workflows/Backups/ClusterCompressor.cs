using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.Workflows.Backups;

/// <summary>Stores clusters as zstd frames, unless that would not make them smaller.</summary>
sealed class ClusterCompressor(Qcow2Writer image)
{
    const int Cluster = Qcow2Writer.ClusterBytes;

    /// <summary>The host's other cores are left to its guests.</summary>
    static readonly ParallelOptions threads = new() { MaxDegreeOfParallelism = Math.Min(4, Environment.ProcessorCount) };

    readonly byte[] frames = new byte[DiskPiece.MaxBytes];

    /// <inheritdoc cref="Qcow2Writer.WriteAsync"/>
    public async Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop)
    {
        var lengths = new int[data.Length / Cluster];
        Parallel.For(0, lengths.Length, threads, index =>
            lengths[index] = Zstd.Compress(data.Span.Slice(index * Cluster, Cluster), frames.AsSpan(index * Cluster, Cluster - 1)));
        for (var at = 0; at < data.Length; at += Cluster)
        {
            await (lengths.ElementAtOrDefault(at / Cluster) is > 0 and var length
                ? image.WriteCompressedAsync(offsetBytes + at, frames.AsMemory(at, length), stop)
                : image.WriteAsync(offsetBytes + at, data[at..Math.Min(at + Cluster, data.Length)], stop));
        }
    }
}
