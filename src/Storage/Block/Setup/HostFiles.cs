namespace OvirtSpm.Storage.Block.Setup;

/// <summary>The contents of the host's lvm2 configuration files in <c>/etc/lvm</c>; null for a missing file.</summary>
/// <param name="Local"><c>lvmlocal.conf</c>, which lvm2 reads last and which wins.</param>
/// <param name="DevicesFile"><c>devices/system.devices</c></param>
sealed record HostFiles(byte[]? Conf, byte[]? Local, byte[]? DevicesFile);

/// <param name="Path">The path as the user specified it.</param>
/// <param name="Names">All names under which lvm2 may find the device.</param>
/// <param name="Stable">The names that refer to the same device after a reboot.</param>
/// <param name="PvUuid">The PV's UUID as 32 characters; null if the device has no LVM label.</param>
sealed record HostLun(string Path, IReadOnlyList<string> Names, IReadOnlyList<string> Stable, string? PvUuid)
{
    /// <summary>The device begins with a LUKS header, so lvm2 would find the pool on the opened device instead.</summary>
    public bool IsLocked { get; init; }
}

/// <summary>The configuration change, if any, that hides the LUNs from the host's lvm2.</summary>
abstract record HostPlan
{
    HostPlan()
    {
    }

    public sealed record Nothing(string Why) : HostPlan;

    /// <param name="Local">The new contents of lvmlocal.conf; null to delete the file.</param>
    /// <param name="Removed">The lines to remove.</param>
    /// <param name="Added">The lines to add.</param>
    public sealed record Change(byte[]? Local, IReadOnlyList<string> Removed, IReadOnlyList<string> Added, IReadOnlyList<string> Notes) : HostPlan;
}
