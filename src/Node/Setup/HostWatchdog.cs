using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Leases;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.Node.Setup;

/// <summary>Detects the available watchdogs, and judges them with the node's own code.</summary>
static class HostWatchdog
{
    const string Device = "/dev/watchdog";

    /// <inheritdoc cref="Problem" path="/param[@name='timing']"/>
    /// <returns>The value for <c>--watchdog</c>, and a description for the user.</returns>
    public static (string Setting, string Words) Find(LeaseTiming? timing = null)
    {
        var daemon = Array.Find(["wdmd", "pve"], name => Problem(name) is null);
        var problem = daemon is null ? Problem(Device, timing) : Problem(daemon, timing);
        if (daemon is null && new WatchdogFile(Device).IsRunning)
        {
            problem ??= $"{Device} is in use, for example by systemd or watchdog-mux";
        }
        var usable = daemon ?? Device;
        return problem is null
            ? (usable, $"{usable}: resets this host if it hangs")
            : ("none", $"none: {problem}. If this host hangs, a late write may reach the LUN");
    }

    /// <param name="setting">A <c>--watchdog</c> value other than <c>none</c>.</param>
    /// <param name="timing">
    /// Tries a device with the pool's timeouts, as a starting node does. That disarms it, so pass null on a host that has a node.
    /// </param>
    /// <returns>Why a node cannot use it; null if no problem is known.</returns>
    public static string? Problem(string setting, LeaseTiming? timing = null)
    {
        var problem = setting switch
        {
            "wdmd" when !File.Exists(WdmdWatchdog.DefaultSocket) => $"wdmd is not running ({WdmdWatchdog.DefaultSocket} does not exist)",
            "pve" when !File.Exists(MuxWatchdog.DefaultSocket) =>
                $"watchdog-mux is not running ({MuxWatchdog.DefaultSocket} does not exist)",
            "wdmd" => timing is null ? null : WdmdProblem(timing),
            "pve" => timing is null ? null : MuxWatchdog.WhyTooSlow(timing),
            _ => DeviceProblem(setting, timing),
        };
        // The rest of the message explains the timeouts.
        return problem?.Split('\n')[0].TrimEnd('.');
    }

    static string? WdmdProblem(LeaseTiming timing)
    {
        using var watchdog = new WdmdWatchdog(WdmdWatchdog.DefaultSocket, "spm set-up", ThisHost.BootClock, NullLogger.Instance);
        return watchdog.Try(timing);
    }

    static string? DeviceProblem(string path, LeaseTiming? timing)
    {
        if (!File.Exists(path))
        {
            return $"{path} does not exist; load its driver";
        }
        var file = new WatchdogFile(path);
        if (timing is null || file.IsRunning || !Environment.IsPrivilegedProcess)
        {
            return DeviceWatchdog.Inspect(file);
        }
        using var watchdog = new DeviceWatchdog(file, ThisHost.BootClock, NullLogger.Instance);
        return watchdog.Prepare(timing);
    }
}
