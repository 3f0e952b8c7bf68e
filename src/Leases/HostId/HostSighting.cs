using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>What this host has observed in one host id's sector.</summary>
/// <param name="FirstLook">When the first read completed.</param>
/// <param name="LastLook">When the last read was issued. The sector is proven unchanged only up to then.</param>
/// <param name="LastChange">When the last read that showed a change completed. The first read counts as a change.</param>
/// <param name="LifeSince">When the first read that showed the current owner and generation completed.</param>
internal sealed record HostSighting(
    LeaderRecord? Record, RecordError Error, TimeSpan FirstLook, TimeSpan LastLook, TimeSpan LastChange, TimeSpan LifeSince)
{
    public bool NeverSeenToChange => LastChange == FirstLook;

    /// <summary>
    /// How long the sector is proven unchanged. Time since the last read does not count, as this host may have been frozen.
    /// </summary>
    public TimeSpan ProvenUnchanged => LastLook > LastChange ? LastLook - LastChange : TimeSpan.Zero;
}
