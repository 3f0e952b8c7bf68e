using OvirtSpm.LvmMetadata.OnDisk;

namespace OvirtSpm.LvmMetadata.Store;

/// <summary>The layout that pvcreate would give a device.</summary>
/// <remarks>
/// Area 1 starts at byte 4096, and its end is rounded up to 1 MiB, where the extents start. Area 2 starts at the device's end minus the
/// requested size, rounded down to 1 MiB, and extends to the end. Source: measured with pvcreate 2.03.16.
/// </remarks>
internal sealed record PvLayout(DiskArea First, DiskArea? Second, long ExtentStartBytes, long ExtentCount)
{
    private const long FirstAreaStart = 4096;
    private const long Alignment = 1 << 20;
    private const long SmallestArea = 32 << 10;

    /// <returns>Null, with the reason in <paramref name="problem"/>, if the options are invalid or do not suit the device's size.</returns>
    public static PvLayout? For(long deviceBytes, int sectorSize, VgCreateOptions options, out string problem)
    {
        var extent = options.ExtentSizeBytes;
        problem = "";
        var isInRange = extent >= Math.Max(sectorSize, 1024) && extent <= (long)uint.MaxValue * 512;
        var isRound = long.IsPow2(extent) || extent % (128 << 10) == 0;
        if (!isInRange || !isRound || extent % sectorSize != 0)
        {
            problem =
                $"an extent size of {extent} bytes is not valid: it must be a power of two of at least 1 KiB or a multiple of 128 KiB, " +
                $"and a multiple of the sector size {sectorSize}";
        }
        else if (options.MetadataAreaBytes < SmallestArea || options.MetadataAreaBytes > 1L << 40)
        {
            problem = $"a metadata area of {options.MetadataAreaBytes} bytes is out of range: it must be {SmallestArea} bytes to 1 TiB";
        }
        else if (options.Copies is not (1 or 2))
        {
            problem = $"{options.Copies} metadata copies on one physical volume are not supported: use 1 or 2";
        }
        if (problem.Length > 0)
        {
            return null;
        }
        var size = deviceBytes / 512 * 512;
        var start = RoundUp(FirstAreaStart + options.MetadataAreaBytes);
        var end = options.Copies == 2 ? (size - options.MetadataAreaBytes) / Alignment * Alignment : size;
        var extents = (end - start) / extent;
        if (extents < 1)
        {
            problem = $"a device of {deviceBytes} bytes is too small for {options.Copies} metadata areas of {options.MetadataAreaBytes} bytes and one extent of {extent} bytes";
            return null;
        }
        if (extents > uint.MaxValue)
        {
            problem = $"a device of {deviceBytes} bytes has more than {uint.MaxValue} extents of {extent} bytes; choose a larger extent size";
            return null;
        }
        return new PvLayout(
            new DiskArea(FirstAreaStart, start - FirstAreaStart), options.Copies == 2 ? new DiskArea(end, size - end) : null, start, extents);
    }

    private static long RoundUp(long bytes) => (bytes + Alignment - 1) / Alignment * Alignment;
}
