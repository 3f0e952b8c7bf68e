namespace OvirtSpm.VolumeOps.Live;

/// <summary>A volume's role in the chain of the guest that has it open.</summary>
enum LayerUse
{
    /// <summary>The active layer, to which the guest writes.</summary>
    Top,

    /// <summary>A read-only backing layer.</summary>
    Below,

    /// <summary>A backing layer into which a merge is writing.</summary>
    Target,

    /// <summary>G4: the guest has migrated to another host, which may write to the volume. This host's QEMU may still be resumed.</summary>
    Yielded,
}
