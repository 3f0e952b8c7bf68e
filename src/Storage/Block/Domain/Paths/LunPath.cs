namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>One path from this host to a LUN.</summary>
/// <param name="Number">The device number, such as 8:16.</param>
/// <param name="Name">The kernel's device name, such as sdb; the number if there is none.</param>
/// <param name="IsUsable">device-mapper reports the path as active rather than failed.</param>
/// <param name="Failures">The number of failures since the map was created.</param>
sealed record LunPath(string Number, string Name, bool IsUsable, int Failures);
