namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The result of preparing a change to a host's map.</summary>
public abstract record MapChange
{
    private MapChange()
    {
    }

    /// <summary>The sector to write, and the resulting map. R10: the write must be durable before the volume is served.</summary>
    public sealed record Write(SectorWrite Sector, HostActivations Next) : MapChange;

    /// <summary>The slot already has the requested mode.</summary>
    public sealed record Unchanged : MapChange;

    /// <summary>R11: the sector has entries of another machine or an earlier boot, which must not be overwritten.</summary>
    public sealed record HeldByOther(MapOwner Owner) : MapChange;

    /// <summary>R11: the sector is invalid, and overwriting it could lose entries of active volumes.</summary>
    public sealed record Unreadable(RecordError Error) : MapChange;
}
