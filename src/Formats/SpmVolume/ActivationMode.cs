namespace OvirtSpm.Formats.SpmVolume;

/// <summary>What a host may do with a volume's extents; two bits on disk.</summary>
public enum ActivationMode : byte
{
    Inactive = 0,
    ReadOnly = 1,
    ReadWrite = 2,

    /// <summary>
    /// R13: this host's SPM is working on the extents, for example to create or wipe a volume, and no guest uses it here. R10: also set
    /// while this host is activating the volume for writing and has not yet read the other maps.
    /// </summary>
    Working = 3,
}

/// <summary>How a host uses a slot, according to its activation map.</summary>
public enum SlotUse
{
    Inactive,
    ReadOnly,
    ReadWrite,
    Working,

    /// <summary>R11: the map is invalid, so the volume must be treated as active for writing.</summary>
    Unreadable,
}

/// <summary>R11: the machine and boot that own a map's entries. Entries outlive leases and processes.</summary>
public readonly record struct MapOwner(Guid MachineId, Guid BootId)
{
    /// <summary>The owner of a map that no host has used.</summary>
    public static readonly MapOwner None;
}
