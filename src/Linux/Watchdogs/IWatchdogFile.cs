namespace OvirtSpm.Linux.Watchdogs;

/// <summary>The system calls on a kernel watchdog device, as an interface that tests can replace.</summary>
/// <remarks>Opening the device starts it. Closing it without the magic byte, as when the process dies, leaves it running.</remarks>
/// <exception cref="IOException">A system call failed.</exception>
public interface IWatchdogFile
{
    string Path { get; }

    /// <summary>Whether nowayout is set: once the device is opened, any close leads to a reset.</summary>
    /// <remarks>
    /// Determined without opening the device, since a magic close appears to succeed even then. False if sysfs does not report it.
    /// </remarks>
    bool IsUnstoppable { get; }

    /// <summary>Whether the driver is configured to do nothing at the timeout. Determined without opening the device.</summary>
    bool NeverResets => false;

    void Open();

    /// <summary>Returns the device's capabilities (WDIOF_*) and name.</summary>
    (uint Options, string Identity) Support();

    /// <returns>The timeout in effect, which the driver may have rounded.</returns>
    TimeSpan SetTimeout(TimeSpan timeout);

    /// <summary>Sets how long before the reset the kernel's pretimeout governor logs a warning or panics.</summary>
    void SetPretimeout(TimeSpan before);

    void KeepAlive();

    /// <summary>Stops and closes the device.</summary>
    void MagicClose();
}
