namespace OvirtSpm.Linux;

/// <summary>The size and capabilities of an open device or file.</summary>
/// <param name="SizeBytes">A whole number of sectors: an incomplete one at the end of a file is not used.</param>
internal sealed record DeviceGeometry(bool IsBlockDevice, int SectorSize, long SizeBytes, bool ZeroIsFast)
{
    /// <summary><c>MAJOR:MINOR</c> of the open device, even if its path has since changed. Null for a file.</summary>
    public string? Number { get; init; }

    /// <summary>The file may be shorter than <see cref="SizeBytes"/>. Reads beyond its end return zeros, and writes extend it.</summary>
    public bool Grows { get; init; }

    /// <summary>The device has a write cache and supports forced unit access (FUA).</summary>
    public bool ForcesWrites { get; init; }

    /// <summary>R13: the most that one step of a copy, wipe or discard may cover.</summary>
    public const long LongestStepBytes = 32L << 20;

    /// <summary>The largest discard to issue; 0 if the device does not support discards.</summary>
    public long DiscardStepBytes { get; init; } = LongestStepBytes;

    /// <summary>Rejects a range that is not sector-aligned or not within the device.</summary>
    /// <remarks>What the kernel refuses depends on file system, driver and version: some of them write misaligned data and report success.</remarks>
    public void Check(string device, string verb, long offsetBytes, long lengthBytes)
    {
        if (offsetBytes < 0 || lengthBytes <= 0 || offsetBytes % SectorSize != 0 || lengthBytes % SectorSize != 0)
        {
            throw new ArgumentOutOfRangeException(
                nameof(offsetBytes),
                $"{verb} of {lengthBytes} bytes at {offsetBytes} of {device} is not aligned to whole sectors of {SectorSize} bytes. "
                    + "Nothing was done.");
        }

        if (offsetBytes > SizeBytes - lengthBytes)
        {
            throw new ArgumentOutOfRangeException(
                nameof(offsetBytes),
                $"{verb} of {lengthBytes} bytes at {offsetBytes} extends past the end of {device} ({SizeBytes} bytes). Nothing was done.");
        }
    }
}
