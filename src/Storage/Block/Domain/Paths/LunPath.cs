namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>One path from this host to a LUN.</summary>
/// <param name="Number">The device number, such as 8:16, or the name of an NVMe controller.</param>
/// <param name="Name">The kernel's device name, such as sdb; the number if there is none.</param>
/// <param name="IsUsable">The kernel reports the path as active rather than failed.</param>
/// <param name="Failures">The number of failures since the map was created; 0 for NVMe, which does not count them.</param>
sealed record LunPath(string Number, string Name, bool IsUsable, int Failures)
{
    /// <summary>An NVMe controller that is connected, but does not serve the namespace until the array fails over to it.</summary>
    public bool IsStandby { get; init; }
}
