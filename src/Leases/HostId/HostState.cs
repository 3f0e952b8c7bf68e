namespace OvirtSpm.Leases.HostId;

/// <summary>A host's state, derived from how long its sector has been unchanged.</summary>
public enum HostState
{
    /// <summary>No host holds this host id.</summary>
    Free,

    /// <summary>Held, but no renewal has been observed yet. The host counts as alive.</summary>
    Unknown,

    /// <summary>The host was seen to renew within the last 8 T (T is the I/O timeout).</summary>
    Live,

    /// <summary>The host has not renewed for 8 T. Its deadline has passed, but its watchdog may not have fired yet.</summary>
    Fail,

    /// <summary>The host has not renewed for 8 T + W, so its leases may be taken over.</summary>
    Dead,

    /// <summary>The sector is invalid. The host counts as alive.</summary>
    Unreadable,
}
