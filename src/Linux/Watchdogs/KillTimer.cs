using System.Runtime.InteropServices;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>A timer of the kernel that sends SIGKILL to this process.</summary>
/// <remarks>
/// The timer is absolute on CLOCK_BOOTTIME, so it counts suspend, like the deadline. SIGKILL also kills a stopped or blocked process. A
/// thread in uninterruptible I/O exits when the I/O completes, without running further code.
/// </remarks>
public sealed unsafe class KillTimer : IKillTimer, IDisposable
{
    readonly nint timer;

    /// <exception cref="PlatformNotSupportedException">The kernel has no such timer.</exception>
    public KillTimer()
    {
        var how = new SignalEvent { Signal = Libc.SIGKILL, Notify = Libc.SIGEV_SIGNAL };
        nint created;
        if (Libc.timer_create(Libc.CLOCK_BOOTTIME, &how, &created) != 0)
        {
            throw new PlatformNotSupportedException(
                $"timer_create on CLOCK_BOOTTIME failed with errno {Marshal.GetLastPInvokeError()}. "
                    + "Without the timer a stopped SPM is not killed at its deadline; set \"killTimer\": false to run without it.");
        }
        timer = created;
    }

    public void Arm(TimeSpan at)
    {
        // Zero would disarm the timer. A time in the past fires immediately, as intended.
        var nanoseconds = Math.Max(1, at.Ticks * 100);
        Set(new TimerSetting { Value = new TimeSpec { Seconds = nanoseconds / 1_000_000_000, Nanoseconds = nanoseconds % 1_000_000_000 } });
    }

    public void Disarm() => Set(default);

    public void Dispose() => _ = Libc.timer_delete(timer);

    void Set(TimerSetting setting)
    {
        if (Libc.timer_settime(timer, Libc.TIMER_ABSTIME, &setting, null) != 0)
        {
            throw new InvalidOperationException(
                $"timer_settime failed with errno {Marshal.GetLastPInvokeError()}: a timer should be valid until it is deleted.");
        }
    }
}
