namespace OvirtSpm.Walk.Operations;

/// <summary>What an operation needs for itself during its step.</summary>
enum Scope
{
    /// <summary>Its disk, if it has one.</summary>
    Disk,

    /// <summary>Other operations with this scope may compete for its disk.</summary>
    SharedDisk,

    AllDisks,

    /// <summary>No other operation and no failure.</summary>
    Everything,
}
