namespace OvirtSpm.VolumeOps.Devices;

/// <summary>A range of a volume that is contiguous on one device.</summary>
/// <param name="DeviceOffsetBytes">The offset from the start of the device. Like the length, it is a multiple of the sector size.</param>
public sealed record VolumeSegment(IDataDevice Device, long DeviceOffsetBytes, long LengthBytes);
