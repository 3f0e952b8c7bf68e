using Microsoft.Extensions.Logging;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>A watchdog device that this node feeds itself, from a thread that waits for nothing else.</summary>
/// <remarks>
/// R21: it is fed only while the deadline holds, so it fires at most its timeout after the deadline. Between being fed and disarmed it is
/// open; a node that is killed meanwhile leaves it running, and the next life of the node disarms it when R7 has shown that every write
/// of the former one has returned. If none comes in time, or a write hangs, the machine is reset.
/// </remarks>
public sealed class DeviceWatchdog : IWatchdog, IDisposable
{
    const uint Needed = Libc.WDIOF_SETTIMEOUT | Libc.WDIOF_MAGICCLOSE | Libc.WDIOF_KEEPALIVEPING;

    readonly IWatchdogFile file;
    readonly TimeProvider bootClock;
    readonly ILogger log;
    readonly Lock gate = new();
    readonly AutoResetEvent changed = new(initialState: false);
    TimeSpan timeout;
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
            if (WhyNeverOpened() is { } unstoppable)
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
                    hasPretimeout = (options & Libc.WDIOF_PRETIMEOUT) != 0;
                    problem = (options & Needed) != Needed
                        ? $"{file.Path} ({identity}) lacks a required feature: setting the timeout, keepalive, "
                            + $"or closing without a reset (its options are 0x{options:x})"
                        : Fit(timing, identity);
                }
                catch (IOException failed)
                {
                    problem = $"the watchdog cannot be used: {failed.Message}";
                }
                // Open, it counts down: closed in any other way it would reset this machine although the node only refused to start.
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
                    // Again: nowayout can be switched on while the machine runs.
                    if (WhyNeverOpened() is { } unstoppable)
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
                // Left as it is: a device that runs and cannot be fed resets the machine, which is what it is for.
                log.Fail($"the watchdog was not fed: {failed.Message}");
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
                log.Fail(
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

    /// <summary>A node opens the device at its start and lets go of it after each term: either would reset the machine with all its guests.</summary>
    string? WhyNeverOpened() => file.IsUnstoppable
        ? $"{file.Path} cannot be stopped once opened (nowayout): this host would be reset after each start of the node and whenever "
            + "it leaves the SPM role. Load the device's driver with nowayout=0 (options DRIVER nowayout=0 in /etc/modprobe.d), "
            + "or choose another --watchdog"
        : null;

    string? Fit(LeaseTiming timing, string identity)
    {
        if (timing.WatchdogTimeout < TimeSpan.FromSeconds(2))
        {
            return $"{file.Path} ({identity}) cannot protect a pool whose watchdog timeout W is {timing.WatchdogTimeout.TotalSeconds:0} s: "
                + $"other hosts take over {timing.HostDead.TotalSeconds:0} s after this host's last renewal, before it would be reset. "
                + $"Create the pool with a --watchdog-timeout, or start with --watchdog none.\n{timing.Explain()}";
        }
        timeout = file.SetTimeout(timing.WatchdogTimeout);
        if (timeout > timing.WatchdogTimeout || timeout < TimeSpan.FromSeconds(2))
        {
            return $"{file.Path} ({identity}) sets a timeout of {timeout.TotalSeconds:0} s when {timing.WatchdogTimeout.TotalSeconds:0} s "
                + $"is requested: this host would be reset up to {(timing.Expiry + timeout).TotalSeconds:0} s after its last renewal, "
                + $"but other hosts take over after {timing.HostDead.TotalSeconds:0} s. Use another device, "
                + $"or a pool with a larger --watchdog-timeout.\n{timing.Explain()}";
        }
        return null;
    }

    /// <summary>Whoever is reset wants to know why. Within the timeout, so it changes nothing of when the machine is gone at the latest.</summary>
    void SetPretimeout()
    {
        if (!hasPretimeout)
        {
            return;
        }
        try
        {
            file.SetPretimeout(TimeSpan.FromSeconds(Math.Max(1, Math.Floor(timeout.TotalSeconds / 4))));
        }
        catch (IOException failed)
        {
            hasPretimeout = false;
            log.Say($"the watchdog will fire without a pretimeout warning: {failed.Message}");
        }
    }

    /// <summary>The deadline first, then the device: what is fed at the deadline fires a timeout after it, no later.</summary>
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
                // Four times in its own timeout, so that one late turn of this thread costs nothing.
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
                    log.Fail($"the watchdog was not fed: {failed.Message}");
                }
            }
        }
    }
}
