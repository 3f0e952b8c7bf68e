using OvirtSpm.LvmMetadata.Mapping;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>The leases in a volume whose extents can be on any device. oVirt's upgrade to version 4 creates <c>xleases</c> so.</summary>
/// <remarks>No request spans two extents, because each lease is aligned to its size.</remarks>
sealed class ScatteredArea(ILun lun, VolumeGroup group, LogicalVolume volume) : ILeaseArea
{
    public int SectorSize => lun.SectorSize;

    public long SizeBytes => volume.SizeBytes;

    public async ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) =>
        await Window(offsetBytes, buffer.Length).ReadAsync(0, buffer);

    public async ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) =>
        await Window(offsetBytes, data.Length).WriteAsync(0, data);

    public bool HasMoved(VolumeGroup now) => now.Find(volume.Name) is not { IsLinear: true } current || current.SizeBytes < SizeBytes
        || !Ranges(group, volume).SequenceEqual(Ranges(now, current));

    IEnumerable<(LvmUuid, long, long)> Ranges(VolumeGroup text, LogicalVolume lv) => VolumeMapping.Map(text, lv, 0, SizeBytes)
        .Select(range => (text.PhysicalVolumes[range.PvIndex].Uuid, range.PvOffsetBytes, range.LengthBytes));

    ILeaseArea Window(long offsetBytes, int lengthBytes)
    {
        var range = VolumeMapping.Map(group, volume, offsetBytes, lengthBytes).Single();
        var pv = group.PhysicalVolumes[range.PvIndex];
        return (pv.Index == 0 ? lun : lun.Others.Control(pv.Uuid))?.Window(range.PvOffsetBytes, lengthBytes) ?? throw new IOException(
            $"the volume '{volume.Name}' is on device {pv.Uuid} (last seen as '{pv.DeviceHint}'), which this host cannot see");
    }
}
