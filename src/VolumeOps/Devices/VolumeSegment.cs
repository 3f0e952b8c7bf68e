namespace OvirtSpm.VolumeOps.Devices;

/// <summary>A range of a volume that is contiguous on one device.</summary>
/// <param name="DeviceOffsetBytes">From the start of the device; whole sectors, like the length.</param>
public sealed record VolumeSegment(IDataDevice Device, long DeviceOffsetBytes, long LengthBytes);
