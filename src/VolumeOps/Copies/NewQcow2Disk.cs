using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.VolumeOps.Copies;

/// <summary>Fills a new qcow2 volume. The data is stored as it arrives; the tables and the header are written last.</summary>
/// <remarks>
/// The extents may hold a deleted volume's data. A cluster therefore enters the map only after all of it has been written, padded with
/// zeros. The place of a write that failed is never referenced.
/// </remarks>
sealed class NewQcow2Disk(VolumeWriter volume, long sizeBytes) : NewRawDisk(volume, sizeBytes, isBlank: true)
{
    readonly ClusterMap map = new();
    readonly RangeLocks allocation = new();

    /// <summary>The first cluster is the header's.</summary>
    long endBytes = Cluster;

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
                await AppendAsync(offsetBytes, data[..length]);
            }
            else
            {
                length = Math.Min(length, Cluster - inside);
                var padded = new byte[Cluster];
                data[..length].CopyTo(padded.AsMemory(inside));
                await AppendAsync(offsetBytes - inside, padded);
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

    async Task AppendAsync(long offsetBytes, ReadOnlyMemory<byte> clusters)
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
        map.Add(offsetBytes, clusters.Length, place);
    }
}
