namespace OvirtSpm.Formats.Journal;

/// <summary>The kind of a journaled operation. The values are stored on disk and must never be reused.</summary>
public enum OperationKind : ushort
{
    /// <summary>Creates a volume: LV, image, lease area, slot, then the final tags.</summary>
    Create = 1,

    /// <summary>Deletes a volume: marks it, checks all activation maps, then frees the extents.</summary>
    Remove = 2,

    /// <summary>Extends a thin volume. This is a single commit, so the operation is never open.</summary>
    Extend = 3,

    /// <summary>Extends a raw volume: allocates extents, zeroes them, then updates the capacity.</summary>
    ExtendRaw = 4,

    /// <summary>
    /// Merges a volume into its parent: copies the data, reparents the child, updates the slots, then deletes the volume.
    /// </summary>
    Merge = 5,

    /// <summary>Increases a thin volume's virtual size: in the qcow2 header, then in the slot.</summary>
    Resize = 6,

    /// <summary>Like <see cref="Remove"/>, but zeroes or discards the extents before freeing them.</summary>
    RemoveWiped = 7,
}

/// <summary>The outcome of an operation. The values are stored on disk.</summary>
public enum OperationOutcome : ushort
{
    /// <summary>The operation completed.</summary>
    Done = 1,

    /// <summary>The operation was rolled back, as far as a user can see.</summary>
    Undone = 2,
}
