using OvirtSpm.Linux;
using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>Zeroes whole chunks of a thin volume by discarding them; an ordinary zeroing request would allocate them.</summary>
/// <param name="chunkBytes">The pool's chunk size; 0 to never zero by discarding.</param>
sealed class ThinData(IDataDevice device, int sectorSize, long chunkBytes) : IDataDevice
{
    public string Name => device.Name;

    public string? Number => device.Number;

    /// <summary>A larger sector size is always a multiple of the device's own.</summary>
    public int SectorSize => Math.Max(sectorSize, device.SectorSize);

    public long SizeBytes => device.SizeBytes;

    public bool ZeroIsFast => chunkBytes > 0 || device.ZeroIsFast;

    public long DiscardStepBytes => device.DiscardStepBytes;

    /// <returns>The chunk size; 0 unless the device is a thin volume whose discarded chunks read as zeros.</returns>
    public static long ChunkOf(string? number)
    {
        if (number is null || Sysfs.Text($"/sys/dev/block/{number}/dm/uuid") is not { Length: > 0 } uuid || DeviceMapper.TryOpen() is not { } kernel)
        {
            return 0;
        }
        // The parameters look like "254:3 7". A third one is an external origin, whose data would reappear after a discard.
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
        // The kernel discards only whole chunks, so zero the partial ones at both ends.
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
