using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Fills a new raw volume. Requests may have any alignment, and may arrive concurrently and in any order.</summary>
/// <remarks>A request returns only when none of its writes is in flight, so the disk has nothing to wait for when it is disposed.</remarks>
class NewRawDisk(VolumeWriter volume, long sizeBytes, bool isBlank) : IRawDisk
{
    protected const int Cluster = Qcow2Writer.ClusterBytes;

    readonly RangeLocks clusters = new();

    public long SizeBytes => sizeBytes;

    public bool IsBlank => isBlank;

    public bool MayShare => volume.MayShare;

    protected VolumeWriter Volume => volume;

    public Task WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, CancellationToken stop) =>
        ChangeAsync(offsetBytes, data.Length, data, stop);

    public virtual Task WriteAsync(DiskPiece piece, CancellationToken stop) =>
        piece.ForDataAsync((at, data) => WriteAsync(at, data, stop));

    public Task ZeroAsync(long offsetBytes, long lengthBytes, CancellationToken stop) => ChangeAsync(offsetBytes, lengthBytes, null, stop);

    /// <summary>Has the storage copy whole clusters to a range that has not been written. No other request may be in flight.</summary>
    /// <returns>False if the storage refused; the caller must then write the range itself.</returns>
    public virtual Task<bool> TryShareAsync(long offsetBytes, VolumeSegment source) => volume.TryShareAsync(offsetBytes, source);

    public Task FlushAsync(CancellationToken stop) => volume.FlushAsync();

    public virtual Task CompleteAsync(CancellationToken stop) => volume.FlushAsync();

    public Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop) => throw new NotSupportedException();

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => throw new NotSupportedException();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Waits for the earlier requests to the clusters of a range, and keeps later ones waiting.</summary>
    protected Task<IDisposable> LockAsync(long offsetBytes, long endBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offsetBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(endBytes, sizeBytes);
        return clusters.LockAsync(offsetBytes / Cluster, (endBytes + Cluster - 1) / Cluster);
    }

    /// <param name="sector">Contains zeros.</param>
    protected virtual Task ReadSectorAsync(long offsetBytes, byte[] sector) => volume.ReadAsync(offsetBytes, sector);

    protected virtual Task WriteSectorsAsync(long offsetBytes, ReadOnlyMemory<byte> data) => volume.WriteAsync(offsetBytes, data);

    protected virtual async Task ZeroSectorsAsync(long offsetBytes, long lengthBytes, CancellationToken stop)
    {
        const long StepBytes = 256L << 20;
        for (var done = 0L; done < lengthBytes; done += StepBytes)
        {
            stop.ThrowIfCancellationRequested();
            await volume.ZeroAsync(offsetBytes + done, Math.Min(StepBytes, lengthBytes - done));
        }
    }

    /// <param name="data">Null for zeros.</param>
    async Task ChangeAsync(long offsetBytes, long lengthBytes, ReadOnlyMemory<byte>? data, CancellationToken stop)
    {
        var (end, sectorBytes) = (offsetBytes + lengthBytes, volume.SectorSize);
        using var locked = await LockAsync(offsetBytes, end);
        for (var at = offsetBytes; at < end;)
        {
            var inside = (int)(at % sectorBytes);
            var isPartial = inside > 0 || end - at < sectorBytes;
            var length = isPartial ? Math.Min(sectorBytes - inside, end - at) : (end - at) / sectorBytes * sectorBytes;
            var part = data?.Slice((int)(at - offsetBytes), (int)length);
            if (isPartial)
            {
                await PatchAsync(at, part ?? new byte[length]);
            }
            else if (part is { } sectors)
            {
                await WriteSectorsAsync(at, sectors);
            }
            else
            {
                await ZeroSectorsAsync(at, length, stop);
            }
            at += length;
        }
    }

    /// <summary>Changes a part of one sector.</summary>
    async Task PatchAsync(long offsetBytes, ReadOnlyMemory<byte> part)
    {
        var sector = new byte[volume.SectorSize];
        var inside = (int)(offsetBytes % sector.Length);
        await ReadSectorAsync(offsetBytes - inside, sector);
        if (!part.Span.SequenceEqual(sector.AsSpan(inside, part.Length)))
        {
            part.CopyTo(sector.AsMemory(inside));
            await WriteSectorsAsync(offsetBytes - inside, sector);
        }
    }
}
