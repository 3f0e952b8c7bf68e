namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The mechanism that resets a hung host. The values are stored on disk.</summary>
public enum WatchdogKind : byte
{
    /// <summary>Nothing: its late writes are detected and repaired, not prevented.</summary>
    None = 0,

    /// <summary>A watchdog device fed by the node.</summary>
    Device = 1,

    /// <summary>The daemon wdmd, shared with sanlock.</summary>
    Wdmd = 2,
}
