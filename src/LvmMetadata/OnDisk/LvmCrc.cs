using System.IO.Hashing;

namespace OvirtSpm.LvmMetadata.OnDisk;

/// <summary>The checksum of labels, headers and texts: reflected CRC-32, its own start value, no final inversion.</summary>
/// <remarks>
/// The polynomial is 0xEDB88320 (reversed), and the start value 0xF597A6CF. Check values: empty F597A6CF, "123456789" 4991CF02.
/// </remarks>
public static class LvmCrc
{
    /// <summary><see cref="Crc32"/> always starts with 0xFFFFFFFF. These bytes take it from there to lvm2's start value.</summary>
    private static ReadOnlySpan<byte> Prefix => [0x2D, 0x7D, 0x2C, 0x51];

    public static uint Compute(ReadOnlySpan<byte> data)
    {
        var crc = new Crc32();
        crc.Append(Prefix);
        crc.Append(data);
        return ~crc.GetCurrentHashAsUInt32();
    }
}
