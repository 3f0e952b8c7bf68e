using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>Parses and validates the sector of one host id.</summary>
internal static class HostIdSector
{
    /// <param name="record">The parsed record, even if it is invalid; null if the sector cannot be parsed.</param>
    public static RecordError Check(
        ReadOnlySpan<byte> sector, LeaseGeometry geometry, LeaseName lockspace, int hostId, out LeaderRecord? record)
    {
        var error = LeaderRecord.TryParse(LeaderKind.HostId, sector, out record);
        if (error != RecordError.None || record is null)
        {
            return error;
        }

        if (!record.Lockspace.Matches(lockspace))
        {
            return RecordError.WrongLockspace;
        }

        if (!LeaseGeometry.TryFrom(record, out var stated) || stated != geometry)
        {
            return RecordError.WrongGeometry;
        }

        // R20: with NO_TIMEOUT a dead owner never expires, DEAD_EXT declares a host dead without a timeout, and CAW forbids plain writes.
        if ((record.Flags & LeaderFlags.Unsupported) != 0)
        {
            return RecordError.UnsupportedFlags;
        }

        return record.OwnerId != 0 && record.OwnerId != (ulong)hostId ? RecordError.WrongOwner : RecordError.None;
    }
}
