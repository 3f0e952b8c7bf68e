namespace OvirtSpm.Leases.OnDisk;

/// <summary>Explains a <see cref="RecordError"/> and its remedy to the operator.</summary>
public static class RecordErrorText
{
    public static string Explain(this RecordError error) => error switch
    {
        RecordError.None => "the record is valid",
        RecordError.TooShort => "the read returned less than one record; check the size of the device",
        RecordError.WrongMagic =>
            "no lease record was found; the area was never initialised or was overwritten. " +
            "Check the offset and device, then initialise the lockspace or resource",
        RecordError.Cleared => "the resource was explicitly cleared; initialise it again before use",
        RecordError.WrongVersion =>
            "the record has an unsupported major version (supported: host ids 3 to 5, resources 6 to 7); use the program that wrote it",
        RecordError.WrongChecksum => "the checksum does not match: the sector is damaged and its content was not used. "
            + "Once its host is proven free or dead, repair it with 'spm lease repair'",
        RecordError.WrongLockspace => "the record belongs to another lockspace; check that this is the right device and offset",
        RecordError.WrongResource => "the record belongs to another resource; check the offset",
        RecordError.WrongGeometry =>
            "the sector size or alignment on disk differs from the device's; open it with the geometry it was created with",
        RecordError.WrongHostCount => "the record's number of hosts does not cover this host id; "
            + "use a smaller host id or initialise the resource for more hosts",
        RecordError.UnsupportedFlags =>
            "the lease uses NO_TIMEOUT, DEAD_EXT or COMPARE AND WRITE, which this program does not implement; " +
            "it cannot acquire such a lease safely",
        RecordError.WrongOwner => "another host holds the host id; give every host its own id",
        RecordError.Misplaced =>
            "the sector holds the vote of another host: the storage misdirected a write, and the original vote is lost. " +
            "Check the storage. Once this sector's host is proven free or dead, repair the sector with 'spm lease repair'",
        _ => error.ToString(),
    };
}
