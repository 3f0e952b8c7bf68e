namespace OvirtSpm.Leases.OnDisk;

/// <summary>Why a lease sector was rejected.</summary>
public enum RecordError
{
    None = 0,

    /// <summary>Fewer bytes than one record.</summary>
    TooShort,

    /// <summary>The sector contains other data, or was never initialized.</summary>
    WrongMagic,

    /// <summary>A resource that was initialised as "cleared": deliberately not usable.</summary>
    Cleared,

    /// <summary>A major version this build does not read (delta 3 to 5 and paxos 6 to 7 are read).</summary>
    WrongVersion,

    WrongChecksum,

    /// <summary>A valid record of another lockspace.</summary>
    WrongLockspace,

    /// <summary>A valid record of another resource.</summary>
    WrongResource,

    /// <summary>Sector size or alignment differ from what the caller assumed.</summary>
    WrongGeometry,

    /// <summary>num_hosts is 0, beyond max_hosts, or smaller than this host's id.</summary>
    WrongHostCount,

    /// <summary>NO_TIMEOUT, DEAD_EXT or COMPARE AND WRITE: features of sanlock 4 and 5 that are not implemented.</summary>
    UnsupportedFlags,

    /// <summary>The owner id is impossible for this sector, or another process has overwritten this host's vote.</summary>
    WrongOwner,

    /// <summary>A valid vote of another host, in this host's sector.</summary>
    Misplaced,
}
