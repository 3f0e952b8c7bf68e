namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The mechanism that resets a hung host. The values are stored on disk.</summary>
public enum WatchdogKind : byte
{
    /// <summary>No watchdog resets the host if it hangs.</summary>
    None = 0,

    /// <summary>A watchdog device, fed by the node directly or through Proxmox VE's watchdog-mux.</summary>
    Device = 1,

    /// <summary>The daemon wdmd, shared with sanlock.</summary>
    Wdmd = 2,
}
