namespace OvirtSpm.Leases;

/// <summary>The result of checking on disk that this host still holds a lease.</summary>
public enum ConfirmOutcome
{
    Ours,

    /// <summary>The lease is still ours. A late write had put an older version into the leader record, which has been restored.</summary>
    Restored,

    /// <summary>The lease is not held by this host, or the deadline has passed. The caller must stop at once.</summary>
    NotOurs,

    /// <summary>The storage did not answer.</summary>
    Unknown,
}
