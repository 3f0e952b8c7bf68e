using OvirtSpm.Linux;
using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>A logical volume that stays thin: whole chunks become zeros by giving them back. The kernel itself would write zeros into new ones.</summary>
/// <param name="chunkBytes">0: its chunks stay, and are written.</param>
sealed class ThinData(IDataDevice device, int sectorSize, long chunkBytes) : IDataDevice
{
    public string Name => device.Name;

    public string? Number => device.Number;

    /// <summary>Larger ones than the device has are whole ones of its own.</summary>
    public int SectorSize => Math.Max(sectorSize, device.SectorSize);

    public long SizeBytes => device.SizeBytes;

    public bool ZeroIsFast => chunkBytes > 0 || device.ZeroIsFast;

    public long DiscardStepBytes => device.DiscardStepBytes;

    /// <returns>0: no thin volume, or one that does not read as zeros where it has nothing.</returns>
    public static long ChunkOf(string? number)
    {
        if (number is null || Sysfs.Text($"/sys/dev/block/{number}/dm/uuid") is not { Length: > 0 } uuid || DeviceMapper.TryOpen() is not { } kernel)
        {
            return 0;
        }
        // "254:3 7". A third word is what lies below it, and shows through where a chunk was given back.
        return kernel.Find(uuid)?.Live is [{ Type: "thin" } target] && target.Parameters.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length == 2
            && long.TryParse(Sysfs.Text($"/sys/dev/block/{number}/queue/discard_max_bytes"), out var most) && most > 0
            && long.TryParse(Sysfs.Text($"/sys/dev/block/{number}/queue/discard_granularity"), out var chunk) ? chunk : 0;
    }

    public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => device.ReadAsync(offsetBytes, buffer);

    public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => device.WriteAsync(offsetBytes, data);

    public ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data) => device.WriteDurableAsync(offsetBytes, data);

    public ValueTask FlushAsync() => device.FlushAsync();

    public async ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch)
    {
        if (!mayPunch || chunkBytes == 0)
        {
            await device.ZeroAsync(offsetBytes, lengthBytes, mayPunch);
            return;
        }
        var end = offsetBytes + lengthBytes;
        var (first, last) = ((offsetBytes + chunkBytes - 1) / chunkBytes * chunkBytes, end / chunkBytes * chunkBytes);
        if (first >= last)
        {
            await device.ZeroAsync(offsetBytes, lengthBytes, mayPunch);
            return;
        }
        // The kernel gives back whole chunks only, and leaves the rest as it is.
        if (offsetBytes < first)
        {
            await device.ZeroAsync(offsetBytes, first - offsetBytes, mayPunch);
        }
        await device.DiscardAsync(first, last - first);
        if (last < end)
        {
            await device.ZeroAsync(last, end - last, mayPunch);
        }
    }

    public ValueTask DiscardAsync(long offsetBytes, long lengthBytes) => device.DiscardAsync(offsetBytes, lengthBytes);
}
