namespace OvirtSpm.Formats;

/// <summary>Why one of ovirt-spm's own on-disk records was rejected.</summary>
public enum RecordError
{
    None,

    /// <summary>Not the size of a record or of a sector.</summary>
    WrongLength,

    /// <summary>All bytes zero: never written, or wiped.</summary>
    Empty,

    /// <summary>The sector contains other data.</summary>
    WrongMagic,

    /// <summary>The right kind of record, damaged or torn.</summary>
    WrongChecksum,

    /// <summary>A later version of this program wrote it. Upgrade this host.</summary>
    UnknownVersion,

    /// <summary>The superblock demands a feature this program does not know. Upgrade this host.</summary>
    UnknownFeature,

    /// <summary>A valid record of another pool: the wrong LUN, a copy of one, or a write to the wrong disk.</summary>
    OtherPool,

    /// <summary>A valid record for another location, such as another host id, map part or journal position.</summary>
    OtherPlace,

    /// <summary>Formatted for another sector size than the device has.</summary>
    OtherSectorSize,

    /// <summary>The checksum matches but a value is invalid, which points to a bug in the writer.</summary>
    BadField,
}
