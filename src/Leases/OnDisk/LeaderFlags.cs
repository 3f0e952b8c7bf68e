namespace OvirtSpm.Leases.OnDisk;

/// <summary>Bits of a leader record. 0x2, 0x4 and 0x8 exist since sanlock 4 and 5.</summary>
[Flags]
public enum LeaderFlags : uint
{
    None = 0,

    /// <summary>The resource is held exclusively only briefly, while a host acquires it in shared mode.</summary>
    ShortHold = 0x1,

    /// <summary>Leases of a dead owner never expire by time.</summary>
    NoTimeout = 0x2,

    /// <summary>The host was declared dead after external fencing.</summary>
    DeadExternally = 0x4,

    /// <summary>The leader may only be changed by SCSI COMPARE AND WRITE.</summary>
    CompareAndWrite = 0x8,

    Align1M = 0x10,
    Align2M = 0x20,
    Align4M = 0x40,
    Align8M = 0x80,
    AlignMask = Align1M | Align2M | Align4M | Align8M,

    /// <summary>R20: flags whose guarantees are not implemented. A lease that has one is rejected.</summary>
    Unsupported = NoTimeout | DeadExternally | CompareAndWrite,
}
