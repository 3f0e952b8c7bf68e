using Microsoft.Extensions.Logging;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>A watchdog device that this node feeds from a dedicated thread.</summary>
/// <remarks>
/// R21: the device is fed only until the deadline, so it fires at most W after that. A node that is killed while it is armed
/// leaves it running. The restarted node disarms it once the lock of R7 shows that all earlier writes have completed. If the node does not
/// restart in time, or a write hangs, the machine is reset.
/// </remarks>
public sealed class DeviceWatchdog : IWatchdog, IDisposable
{
    readonly IWatchdogFile file;
    readonly TimeProvider bootClock;
    readonly ILogger log;
    readonly Lock gate = new();
    readonly AutoResetEvent changed = new(initialState: false);
    TimeSpan timeout;
    WatchdogDriver driver = new(0, "");
    bool hasPretimeout;
    TimeSpan? fedUntil;
    bool disposed;

    public DeviceWatchdog(IWatchdogFile file, TimeProvider bootClock, ILogger log)
    {
        (this.file, this.bootClock, this.log) = (file, bootClock, log);
        new Thread(KeepFeeding) { IsBackground = true, Name = "watchdog", Priority = ThreadPriority.Highest }.Start();
    }

    public bool IsUnsafe => false;

    public string Name => file.Path;

    public bool IsArmed
    {
        get
        {
            lock (gate)
            {
                return fedUntil is not null;
            }
        }
    }

    public string? Prepare(LeaseTiming timing)
    {
        lock (gate)
        {
            if (WhyNeverOpened(file) is { } unstoppable)
            {
                return unstoppable;
            }
            try
            {
                file.Open();
                string? problem;
                try
                {
                    var (options, identity) = file.Support();
                    driver = new WatchdogDriver(options, identity);
                    hasPretimeout = driver.HasPretimeout;
                    problem = WhyUnsuitable(file.Path, driver) ?? Fit(timing, identity);
                }
                catch (IOException failed)
                {
                    problem = $"the watchdog cannot be used: {failed.Message}";
                }
                // Opening started the countdown. Without the magic close, even a rejected device would reset the machine.
                file.MagicClose();
                return problem;
            }
            catch (IOException failed)
            {
                return $"the watchdog cannot be used: {failed.Message}";
            }
        }
    }

    public string? Feed(TimeSpan expiresAt)
    {
        lock (gate)
        {
            try
            {
                if (fedUntil is null)
                {
                    // Check again, because nowayout can be enabled at run time.
                    if (WhyNeverOpened(file) is { } unstoppable)
                    {
                        return unstoppable;
                    }
                    file.Open();
                    fedUntil = expiresAt;
                    if (file.SetTimeout(timeout) is var taken && taken > timeout)
                    {
                        return $"{file.Path} now has a timeout of {taken.TotalSeconds:0} s; it was {timeout.TotalSeconds:0} s at startup";
                    }
                    SetPretimeout();
                }
                fedUntil = expiresAt;
                FeedIfInTime();
                changed.Set();
                return null;
            }
            catch (IOException failed)
            {
                // Do not disarm: a running watchdog that cannot be fed is supposed to reset the machine.
                log.Error($"the watchdog was not fed: {failed.Message}");
                return failed.Message;
            }
        }
    }

    public void Disarm()
    {
        lock (gate)
        {
            if (fedUntil is null)
            {
                return;
            }
            fedUntil = null;
            try
            {
                file.MagicClose();
            }
            catch (IOException failed)
            {
                log.Error(
                    $"the watchdog could not be disarmed and will reset this host within {timeout.TotalSeconds:0} s: {failed.Message}");
            }
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            disposed = true;
            changed.Set();
        }
    }

    /// <summary>Judges a device as far as that is possible without opening it, which would disarm what a crashed node has left.</summary>
    /// <returns>Null if no problem is known.</returns>
    public static string? Inspect(WatchdogFile file) =>
        WhyNeverOpened(file) ?? (file.Driver is { } driver ? WhyUnsuitable(file.Path, driver) : null);

    static string? WhyNeverOpened(IWatchdogFile file)
    {
        // The node closes the device at startup and after each term, which would reset the machine.
        if (file.IsUnstoppable)
        {
            return $"{file.Path} cannot be stopped once opened (nowayout): this host would be reset after each start of the node and "
                + "whenever it leaves the SPM role. Load the device's driver with nowayout=0 (options DRIVER nowayout=0 in "
                + "/etc/modprobe.d), or choose another --watchdog";
        }
        return file.NeverResets
            ? $"{file.Path} does nothing when it expires. Load ipmi_watchdog with action=reset, or choose another --watchdog"
            : null;
    }

    static string? WhyUnsuitable(string path, WatchdogDriver driver) => driver.HasNeededFeatures ? null
        : $"{path} ({driver.Identity}) lacks a required feature: setting the timeout, keepalive, or closing without a reset "
            + $"(its options are 0x{driver.Options:x}). Choose another --watchdog, or load softdog";

    string? Fit(LeaseTiming timing, string identity)
    {
        if (timing.WatchdogTimeout < TimeSpan.FromSeconds(2))
        {
            return $"{file.Path} ({identity}) cannot protect a pool whose watchdog timeout W is {timing.WatchdogTimeout.TotalSeconds:0} s: "
                + $"other hosts take over {timing.HostDead.TotalSeconds:0} s after this host's last renewal, before it would be reset. "
                + $"Create the pool with a --watchdog-timeout, or start with --watchdog none.\n{timing.Explain()}";
        }
        var requested = TimeSpan.FromSeconds(Math.Max(2, Math.Floor(timing.WatchdogTimeout.TotalSeconds / driver.Stretch)));
        timeout = file.SetTimeout(requested);
        var latestReset = TimeSpan.FromSeconds(Math.Round(timeout.TotalSeconds * driver.Stretch));
        if (latestReset > timing.WatchdogTimeout || timeout < TimeSpan.FromSeconds(2))
        {
            return $"{file.Path} ({identity}) sets a timeout of {timeout.TotalSeconds:0} s when {requested.TotalSeconds:0} s is requested: "
                + $"this host would be reset up to {(timing.Expiry + latestReset).TotalSeconds:0} s after its last renewal, "
                + $"but other hosts take over after {timing.HostDead.TotalSeconds:0} s. Use another device, "
                + $"or a pool with a larger --watchdog-timeout.\n{timing.Explain()}";
        }
        return null;
    }

    /// <summary>Has the kernel warn of a reset, so that the operator can see its cause, unless the warning would prevent it.</summary>
    void SetPretimeout()
    {
        if (!hasPretimeout)
        {
            return;
        }
        try
        {
            var seconds = driver.PretimeoutStopsTimer ? 0 : Math.Max(1, Math.Floor(timeout.TotalSeconds / 4));
            file.SetPretimeout(TimeSpan.FromSeconds(seconds));
        }
        catch (IOException failed)
        {
            hasPretimeout = false;
            log.Info($"the watchdog will fire without a pretimeout warning: {failed.Message}");
        }
    }

    /// <summary>Feeds the device only before the deadline, so that it fires at most one timeout after the deadline.</summary>
    void FeedIfInTime()
    {
        if (bootClock.GetElapsedTime(0) < fedUntil)
        {
            file.KeepAlive();
        }
    }

    void KeepFeeding()
    {
        while (true)
        {
            TimeSpan wait;
            lock (gate)
            {
                if (disposed)
                {
                    return;
                }
                // Feed four times per timeout, so that one late wakeup is harmless.
                wait = fedUntil is null ? Timeout.InfiniteTimeSpan : timeout / 4;
            }
            changed.WaitOne(wait);
            lock (gate)
            {
                try
                {
                    if (fedUntil is not null)
                    {
                        FeedIfInTime();
                    }
                }
                catch (IOException failed)
                {
                    log.Error($"the watchdog was not fed: {failed.Message}");
                }
            }
        }
    }
}
