namespace OvirtSpm.VolumeOps.Devices;

public enum GrowRefusal
{
    /// <summary>The new table's epoch or seqno is lower than the live table's.</summary>
    Older,

    /// <summary>The new table is shorter than the live one.</summary>
    Smaller,

    /// <summary>The new table maps data in use to other extents.</summary>
    NotAPrefix,

    /// <summary>A device's sector size differs from the one that the export advertised.</summary>
    SectorSize,

    /// <summary>The volume is being deactivated.</summary>
    Deactivated,
}

/// <summary>The result of loading a new segment table.</summary>
public abstract record GrowOutcome
{
    /// <summary>All further requests use the new table, and held writes that fit in it proceed.</summary>
    public sealed record Grown(long AllocatedBytes) : GrowOutcome;

    /// <summary>R12: the live table stays in effect, because the new one could send a guest's writes to another volume.</summary>
    public sealed record Refused(GrowRefusal Reason, string Message) : GrowOutcome;
}
