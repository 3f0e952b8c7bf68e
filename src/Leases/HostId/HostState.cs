namespace OvirtSpm.Leases.HostId;

/// <summary>A host's state, derived from how long its sector has been unchanged.</summary>
public enum HostState
{
    /// <summary>No host holds this host id.</summary>
    Free,

    /// <summary>Held, but no renewal has been observed yet. The host counts as alive.</summary>
    Unknown,

    /// <summary>Seen to renew within 8 T.</summary>
    Live,

    /// <summary>Did not renew for 8 T: it must have stopped writing, but its watchdog may not have fired yet.</summary>
    Fail,

    /// <summary>Did not renew for 8 T + W: whatever it held may be taken.</summary>
    Dead,

    /// <summary>The sector is invalid. The host counts as alive.</summary>
    Unreadable,
}
