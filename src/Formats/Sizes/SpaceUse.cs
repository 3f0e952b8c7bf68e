namespace OvirtSpm.Formats.Sizes;

/// <summary>The purpose of an allocation. As space runs out, allocations are refused in the order of these members.</summary>
public enum SpaceUse
{
    /// <summary>
    /// R46: merges, moves, drains, trims and backups, and new disks while guests run. They leave the reserve, or a margin if none is set.
    /// </summary>
    Maintenance,

    /// <summary>Snapshots and other new volumes: they leave all of the reserve.</summary>
    Creation,

    /// <summary>A manual extend of an existing volume, which leaves half of the reserve.</summary>
    User,

    /// <summary>An extend for a running guest, or the completion of one that was already accepted. It may use all free space.</summary>
    Guest,
}
