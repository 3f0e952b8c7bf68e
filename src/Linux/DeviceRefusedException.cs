namespace OvirtSpm.Linux;

/// <summary>Why a path cannot serve as a LUN.</summary>
public enum DeviceProblem
{
    NotFound,
    NoPermission,
    NotADevice,
    TooSmall,
    NoDirectIo,
    PathOfMultipath,
    SectorSize,
    Failed,
}

/// <summary>A path cannot be opened as a LUN. The message gives the cause and the remedy.</summary>
public sealed class DeviceRefusedException(DeviceProblem problem, string message) : IOException(message)
{
    public DeviceProblem Problem { get; } = problem;
}
