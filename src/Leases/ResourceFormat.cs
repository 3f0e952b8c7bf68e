using System.Buffers;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases;

/// <summary>Formats a free resource at version 0: leader record, request record and empty votes.</summary>
public static class ResourceFormat
{
    /// <param name="offsetBytes">
    /// The resource's offset, a multiple of <see cref="LeaseGeometry.AlignBytes"/>. That many bytes are overwritten.
    /// </param>
    /// <param name="numHosts">
    /// The highest host id that may acquire it, which limits how much a ballot reads; null for the geometry's maximum.
    /// </param>
    /// <remarks>Byte-identical to sanlock 3.8.5 "direct init -r".</remarks>
    /// <exception cref="ArgumentException">A name, the number of hosts or the offset is invalid.</exception>
    /// <exception cref="IOException">The storage failed; initialise again.</exception>
    public static async ValueTask InitialiseAsync(
        ILeaseArea area, long offsetBytes, LeaseGeometry geometry, string lockspace, string resource, int? numHosts = null)
    {
        AreaFit.Check(area, offsetBytes, geometry);
        if (numHosts is < 1 || numHosts > geometry.MaxHosts)
        {
            throw new ArgumentException($"{numHosts} hosts do not fit this geometry; use 1 to {geometry.MaxHosts}", nameof(numHosts));
        }

        // Pooled, because every volume creation needs at least 1 MiB here.
        var buffer = ArrayPool<byte>.Shared.Rent(geometry.AlignBytes);
        var image = buffer.AsMemory(0, geometry.AlignBytes);
        image.Span.Clear();
        var leader = Free(geometry, lockspace, resource, numHosts ?? geometry.MaxHosts, 0);
        leader.Format(image.Span[..geometry.SectorSize]);
        new RequestRecord(RequestRecord.CurrentVersion, 0, 0).Format(image.Span.Slice((int)geometry.RequestOffset, geometry.SectorSize));
        await area.WriteAsync(offsetBytes, image);
        // Deliberately not in a finally block: after a failure the device may still be using the buffer.
        ArrayPool<byte>.Shared.Return(buffer);
    }

    /// <summary>Builds a free leader sector for all hosts of the geometry, to replace a corrupt one.</summary>
    /// <param name="version">The highest version ever granted. The next owner gets a higher one.</param>
    public static byte[] FreeLeader(LeaseGeometry geometry, string lockspace, string resource, ulong version)
    {
        var sector = new byte[geometry.SectorSize];
        Free(geometry, lockspace, resource, geometry.MaxHosts, version).Format(sector);
        return sector;
    }

    private static LeaderRecord Free(LeaseGeometry geometry, string lockspace, string resource, int numHosts, ulong version) => new()
    {
        Kind = LeaderKind.Resource,
        Version = LeaderRecord.ResourceVersion,
        Flags = geometry.AlignFlag,
        SectorSize = (uint)geometry.SectorSize,
        NumHosts = (ulong)numHosts,
        MaxHosts = (ulong)geometry.MaxHosts,
        LeaseVersion = version,
        Lockspace = LeaseName.Of(lockspace),
        Resource = LeaseName.Of(resource),
    };
}
