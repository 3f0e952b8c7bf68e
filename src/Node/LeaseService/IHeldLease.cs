namespace OvirtSpm.Node.LeaseService;

/// <summary>A lease that is held and renewed until it is released or lost.</summary>
interface IHeldLease
{
    string Name { get; }

    /// <summary>Increases with every change of owner, so the holder can use it as a fencing token in other systems.</summary>
    ulong Version { get; }

    /// <summary>The I/O timeout T of the host id under which the lease is held.</summary>
    TimeSpan IoTimeout { get; }

    /// <summary>The time until the lease expires if no further renewal succeeds.</summary>
    TimeSpan Margin { get; }

    /// <summary>The expiry time on the boot clock; negative if the lease is lost.</summary>
    TimeSpan ExpiresAt { get; }

    /// <summary>Completes with the reason when the lease can no longer be renewed, regardless of the remaining margin.</summary>
    Task<string> Lost { get; }

    /// <summary>Releases the lease. All work under it must have stopped (R8).</summary>
    /// <returns>Null if other hosts can acquire it immediately; otherwise why they must wait.</returns>
    Task<string?> ReleaseAsync();
}
