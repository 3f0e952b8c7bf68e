using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Fills a new qcow2 volume. The data is stored as it arrives; the tables and the header are written last.</summary>
/// <remarks>
/// The extents may hold a deleted volume's data. A cluster therefore enters the map only after all of it has been written, padded with
/// zeros. The place of a write that failed is never referenced.
/// </remarks>
/// <param name="startBytes">Where the data begins in the volume; by default, after the header's cluster.</param>
sealed class NewQcow2Disk(VolumeWriter volume, long sizeBytes, long startBytes = Qcow2Writer.ClusterBytes)
    : NewRawDisk(volume, sizeBytes, isBlank: true)
{
    readonly ClusterMap map = new();
    readonly RangeLocks allocation = new();

    long endBytes = startBytes;

    /// <inheritdoc cref="ClusterMap.Extents"/>
    public IEnumerable<MapExtent> Stored => map.Extents;

    /// <summary>The end of the stored data in the volume.</summary>
    public long EndBytes => endBytes;

    /// <summary>New clusters are stored one after another, so the runs of a fragmented disk need only one write.</summary>
    public override async Task WriteAsync(DiskPiece piece, CancellationToken stop)
    {
        var runs = piece.Runs.Where(run => !run.Zero).ToList();
        if (runs.Count > 1 && AreAscendingClusters(runs))
        {
            using var locked = await LockAsync(runs[0].Start, runs[^1].End);
            if (runs.TrueForAll(IsUnallocated))
            {
                await AppendAsync(runs, piece.Data);
                return;
            }
        }
        await base.WriteAsync(piece, stop);
    }

    public override async Task CompleteAsync(CancellationToken stop)
    {
        await new Qcow2Writer(new VolumeStream(Volume), SizeBytes).FinishAsync(map.Extents, endBytes, stop);
        await base.CompleteAsync(stop);
    }

    public override async Task<bool> TryShareAsync(long offsetBytes, VolumeSegment source)
    {
        await Volume.GrowAsync(endBytes + source.LengthBytes);
        if (!await Volume.TryShareAsync(endBytes, source))
        {
            // The next write takes this place, so the image leaks no clusters.
            return false;
        }
        map.Add(offsetBytes, (int)source.LengthBytes, endBytes);
        endBytes += source.LengthBytes;
        return true;
    }

    protected override Task ReadSectorAsync(long offsetBytes, byte[] sector) =>
        map.Find(offsetBytes, sector.Length).Offset is { } place ? Volume.ReadAsync(place, sector) : Task.CompletedTask;

    protected override async Task WriteSectorsAsync(long offsetBytes, ReadOnlyMemory<byte> data)
    {
        while (data.Length > 0)
        {
            var extent = map.Find(offsetBytes, data.Length);
            var (inside, length) = ((int)(offsetBytes % Cluster), (int)extent.Length);
            if (extent.Offset is { } place)
            {
                await Volume.WriteAsync(place, data[..length]);
            }
            else if (inside == 0 && length >= Cluster)
            {
                length -= length % Cluster;
                await AppendAsync([new(offsetBytes, length, Zero: false)], data[..length]);
            }
            else
            {
                length = Math.Min(length, Cluster - inside);
                var padded = new byte[Cluster];
                data[..length].CopyTo(padded.AsMemory(inside));
                await AppendAsync([new(offsetBytes - inside, Cluster, Zero: false)], padded);
            }
            offsetBytes += length;
            data = data[length..];
        }
    }

    protected override async Task ZeroSectorsAsync(long offsetBytes, long lengthBytes, CancellationToken stop)
    {
        for (var end = offsetBytes + lengthBytes; offsetBytes < end;)
        {
            var extent = map.Find(offsetBytes, end - offsetBytes);
            if (extent.Offset is { } place)
            {
                await base.ZeroSectorsAsync(place, extent.Length, stop);
            }
            offsetBytes += extent.Length;
        }
    }

    static bool AreAscendingClusters(List<DiskRun> runs)
    {
        var reached = 0L;
        foreach (var run in runs)
        {
            if (run.Start < reached || run.Length == 0 || run.Start % Cluster != 0 || run.Length % Cluster != 0)
            {
                return false;
            }
            reached = run.End;
        }
        return true;
    }

    bool IsUnallocated(DiskRun run) => map.Find(run.Start, run.Length) is { Offset: null } found && found.Length == run.Length;

    async Task AppendAsync(List<DiskRun> runs, ReadOnlyMemory<byte> clusters)
    {
        long place;
        using (await allocation.LockAsync(0, 1))
        {
            // Grow first, so that a full pool leaves no gap in the image.
            await Volume.GrowAsync(endBytes + clusters.Length);
            place = endBytes;
            endBytes += clusters.Length;
        }
        await Volume.WriteAsync(place, clusters);
        foreach (var run in runs)
        {
            map.Add(run.Start, (int)run.Length, place);
            place += run.Length;
        }
    }
}
