namespace OvirtSpm.Monitor.Qmp;

/// <summary>QEMU rejected a command. The session remains usable.</summary>
public sealed class QmpCommandException(string command, string errorClass, string description)
    : Exception($"QEMU refused '{command}': {description} ({errorClass})")
{
    public string Command { get; } = command;

    /// <summary>QEMU's error class: GenericError, CommandNotFound, DeviceNotFound…</summary>
    public string ErrorClass { get; } = errorClass;

    public string Description { get; } = description;
}

/// <summary>The session has ended, could not be opened, or timed out. A pending command may or may not have taken effect.</summary>
public sealed class QmpSessionException(string reason, Exception? cause = null) : IOException(reason, cause);
