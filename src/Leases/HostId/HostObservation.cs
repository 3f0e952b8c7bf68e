using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>What this host has observed in one host id's sector.</summary>
/// <param name="FirstRead">When the first read completed.</param>
/// <param name="LastRead">When the last read was issued. The sector is proven unchanged only up to then.</param>
/// <param name="LastChange">When the last read that showed a change completed. The first read counts as a change.</param>
/// <param name="GenerationSince">When the first read that showed the current owner and generation completed.</param>
internal sealed record HostObservation(
    LeaderRecord? Record, RecordError Error, TimeSpan FirstRead, TimeSpan LastRead, TimeSpan LastChange, TimeSpan GenerationSince)
{
    public bool NeverSeenToChange => LastChange == FirstRead;

    /// <summary>
    /// How long the sector is proven unchanged. Time since the last read does not count, as this host may have been frozen.
    /// </summary>
    public TimeSpan ProvenUnchanged => LastRead > LastChange ? LastRead - LastChange : TimeSpan.Zero;
}
