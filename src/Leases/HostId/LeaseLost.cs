namespace OvirtSpm.Leases.HostId;

/// <summary>Why the renewals of a host id stopped.</summary>
/// <param name="Text">The cause and the remedy, for the operator.</param>
public sealed record LeaseLost(LeaseLostReason Reason, string Text);

public enum LeaseLostReason
{
    /// <summary>The caller stopped the renewals. The host id is held until its deadline or <see cref="LeaseKeeper.LeaveAsync"/>.</summary>
    Stopped,

    /// <summary>No renewal succeeded in time.</summary>
    Expired,

    /// <summary>Our sector contains another owner id, name or generation.</summary>
    TakenByOther,

    /// <summary>Our sector is invalid, or contains a record that we did not write.</summary>
    SectorDamaged,

    /// <summary>The lockspace has moved (R23). This is detected from the volume group metadata, not by <see cref="LeaseKeeper"/>.</summary>
    Moved,

    /// <summary>The storage has gone back in time (R57). This is not detected by <see cref="LeaseKeeper"/> either.</summary>
    Reverted,
}
