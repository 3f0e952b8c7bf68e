using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases;

/// <summary>Formats a lockspace: one sector per host id, all free.</summary>
public static class LockspaceFormat
{
    /// <param name="area">The lockspace is written at its start, overwriting <see cref="LeaseGeometry.AlignBytes"/> bytes.</param>
    /// <param name="ioTimeoutSecondsOfHostId">
    /// Returns 1 to 255 for each host id. The first host to join under that id waits at least twice as long.
    /// </param>
    /// <remarks>Byte-identical to sanlock 3.8.5 "direct init -s" when all io timeouts are equal.</remarks>
    /// <exception cref="ArgumentException">The name, an I/O timeout or the size of the area is invalid.</exception>
    /// <exception cref="IOException">The storage failed; the area must not be used as a lockspace.</exception>
    public static async ValueTask InitialiseAsync(
        ILeaseArea area, LeaseGeometry geometry, string lockspace, Func<int, int> ioTimeoutSecondsOfHostId)
    {
        AreaFit.Check(area, 0, geometry);
        var name = LeaseName.Of(lockspace);
        var image = new byte[geometry.AlignBytes];
        for (var hostId = 1; hostId <= geometry.MaxHosts; hostId++)
        {
            var ioTimeout = ioTimeoutSecondsOfHostId(hostId);
            if (ioTimeout is < 1 or > 255)
            {
                throw new ArgumentException($"host id {hostId}: an io timeout of {ioTimeout} s cannot be stored; use 1 to 255",
                    nameof(ioTimeoutSecondsOfHostId));
            }

            Fresh(geometry, name, ioTimeout).Format(Sector(image, geometry, hostId));
        }

        // Write the first sector's magic last, so that a crash cannot leave a valid-looking lockspace that still contains old sectors.
        var first = image[..geometry.SectorSize];
        image.AsSpan(0, sizeof(uint)).Clear();
        await area.WriteAsync(0, image);
        await area.WriteAsync(0, first);
    }

    public static LeaderRecord Fresh(LeaseGeometry geometry, LeaseName lockspace, int ioTimeoutSeconds) => new()
    {
        Kind = LeaderKind.HostId,
        Version = LeaderRecord.HostIdVersion,
        Flags = geometry.AlignFlag,
        SectorSize = (uint)geometry.SectorSize,
        MaxHosts = 1,
        Lockspace = lockspace,
        IoTimeoutField = (ushort)ioTimeoutSeconds,
    };

    private static Span<byte> Sector(byte[] image, LeaseGeometry geometry, int hostId) =>
        image.AsSpan((int)geometry.HostIdOffset(hostId), geometry.SectorSize);
}
