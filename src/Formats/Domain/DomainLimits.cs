namespace OvirtSpm.Formats.Domain;

/// <summary>The constants of an oVirt V5 block domain.</summary>
public static class DomainLimits
{
    public const int Version = 5;

    /// <summary>The oldest version that can be read. It is never written; oVirt can upgrade such a domain in place.</summary>
    public const int OldestReadVersion = 4;

    /// <summary>The extent size, fixed when the volume group is created. Every LV's size is a multiple of it.</summary>
    public const long ExtentBytes = 128L << 20;

    /// <summary>The smallest LUN that oVirt accepts, which yields 77 extents.</summary>
    public const long SmallestLunBytes = 10L << 30;

    /// <summary>The size of each of the two metadata areas of the first physical volume.</summary>
    public const long MetadataAreaBytes = 128L << 20;

    /// <summary>oVirt's limit on the physical volumes in a domain.</summary>
    public const int MaximumDevices = 10;

    /// <summary>
    /// The size of a lease area. No other size fits all special volumes; with 4096-byte sectors it limits a domain to 250 hosts.
    /// </summary>
    public const long AlignmentBytes = 1L << 20;

    /// <summary>Lease slots 0..99 of <c>leases</c> are not for volumes; slot 1 is the SPM's.</summary>
    public const int ReservedLeaseSlots = 100;

    /// <summary>Lease slots in <c>leases</c>, hence its size: 2048 × alignment.</summary>
    public const int LeaseSlots = 2048;

    /// <summary>The slot of the SPM lease (resource "SDM") in <c>leases</c>.</summary>
    public const int SpmLeaseSlot = 1;

    /// <summary>oVirt's largest host id; 250 is used while a pool is created.</summary>
    public const int MaximumHostId = 250;

    /// <summary>oVirt's longest domain description.</summary>
    public const int MaximumDescriptionCharacters = 50;

    /// <summary>The largest disk that oVirt's engine creates on block storage, and a domain's default limit.</summary>
    public const long DefaultDiskLimitBytes = 8L << 40;

    /// <summary>The highest limit that a domain can have.</summary>
    public const long LargestDiskBytes = 64L << 40;

    /// <returns>The number of extents needed for <paramref name="bytes"/>, rounded up.</returns>
    public static long ExtentsFor(long bytes, long extentBytes = ExtentBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(extentBytes);
        return (bytes / extentBytes) + (bytes % extentBytes == 0 ? 0 : 1);
    }
}
