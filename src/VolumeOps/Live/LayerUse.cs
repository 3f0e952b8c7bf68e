namespace OvirtSpm.VolumeOps.Live;

/// <summary>What a volume is to the guest that has it open.</summary>
enum LayerUse
{
    /// <summary>The guest writes it.</summary>
    Top,

    /// <summary>It is only read, through the volume above it.</summary>
    Below,

    /// <summary>It lies below, and a merge writes it.</summary>
    Target,

    /// <summary>G4: the guest has left for another host, which may write it. This host's QEMU may still be resumed.</summary>
    Yielded,
}
