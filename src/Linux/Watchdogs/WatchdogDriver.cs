namespace OvirtSpm.Linux.Watchdogs;

/// <summary>What a watchdog's driver does, where that departs from the kernel's watchdog API.</summary>
/// <param name="Options">The capabilities that the driver reports (WDIOF_*).</param>
sealed record WatchdogDriver(uint Options, string Identity)
{
    const uint Needed = Libc.WDIOF_SETTIMEOUT | Libc.WDIOF_MAGICCLOSE | Libc.WDIOF_KEEPALIVEPING;

    /// <summary><c>ipmi_watchdog</c> has all of these features, but reports none.</summary>
    public bool HasNeededFeatures => (Options & Needed) == Needed || Identity == "IPMI";

    /// <summary>The longest time until the reset, as a multiple of the timeout that the driver reports.</summary>
    public double Stretch => Identity switch
    {
        // Intel's TCO timer resets at its second expiry, though some boards do so at the first.
        "iTCO_wdt" => 2,
        // This drives whatever timer the firmware describes, which on Intel's boards is the same one.
        "wdat_wdt" => 2,
        // The driver counts 1,024 ticks for a second, and a tick takes up to 0.993 ms.
        "i6300ESB timer" => 1.02,
        _ => 1,
    };

    public bool HasPretimeout => (Options & Libc.WDIOF_PRETIMEOUT) != 0;

    /// <summary>The pretimeout of <c>hpwdt</c> stops its timer and panics the kernel, which by default never resets the machine.</summary>
    public bool PretimeoutStopsTimer => Identity.StartsWith("HPE iLO", StringComparison.Ordinal);
}
