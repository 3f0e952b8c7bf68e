using OvirtSpm.Linux.Watchdogs;

namespace OvirtSpm.Node.Setup;

/// <summary>Detects the available watchdogs without opening them, because opening one starts its countdown.</summary>
static class HostWatchdog
{
    const string Device = "/dev/watchdog";

    /// <returns>The value for <c>--watchdog</c>, and a description for the user.</returns>
    public static (string Setting, string Words) Find()
    {
        var problem = Problem(Device)
            ?? (WatchdogFile.IsActive(WatchdogFile.FirstWatchdog) ? $"{Device} is in use, for example by systemd or watchdog-mux" : null);
        return (Problem("wdmd") is null ? "wdmd" : Problem("pve") is null ? "pve" : problem is null ? Device : null) is { } usable
            ? (usable, $"{usable}: resets this host if it hangs")
            : ("none", $"none: {problem}. If this host hangs, a late write may reach the LUN");
    }

    /// <param name="setting">A <c>--watchdog</c> value other than <c>none</c>.</param>
    /// <returns>Why a node cannot use it; null if no problem is detectable without opening it.</returns>
    public static string? Problem(string setting) =>
        setting == "wdmd" ? File.Exists(WdmdWatchdog.DefaultSocket) ? null
            : $"wdmd is not running ({WdmdWatchdog.DefaultSocket} does not exist)"
        : setting == "pve" ? File.Exists(MuxWatchdog.DefaultSocket) ? null
            : $"watchdog-mux is not running ({MuxWatchdog.DefaultSocket} does not exist)"
        : !File.Exists(setting) ? $"{setting} does not exist; load its driver"
        : new WatchdogFile(setting).IsUnstoppable ? $"{setting} cannot be stopped once opened (nowayout); "
            + "load its driver with nowayout=0" : null;
}
