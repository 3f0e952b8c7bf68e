using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>A kernel watchdog device, such as <c>/dev/watchdog</c>.</summary>
/// <remarks>
/// Source: the kernel's Documentation/watchdog/watchdog-api.rst and Documentation/ABI/testing/sysfs-class-watchdog; numbers checked by
/// LibcAbiTests.
/// </remarks>
/// <param name="sysfs">The sysfs directory of the watchdog class.</param>
public sealed unsafe class WatchdogFile(string path, string sysfs = "/sys/class/watchdog") : IWatchdogFile
{
    /// <summary>
    /// The device number of <c>/dev/watchdog</c>, an alias of <c>watchdog0</c> without its own entry in the watchdog class.
    /// </summary>
    public const string FirstWatchdog = "10:130";

    int descriptor = -1;

    public string Path => path;

    public bool IsUnstoppable => IpmiParameter("nowayout") is "Y" or "1" || Number is { } number && HasNoWayOut(sysfs, number);

    public bool NeverResets => IpmiParameter("action") == "none";

    /// <summary>Whether a program has started the watchdog, as far as sysfs shows it.</summary>
    public bool IsRunning => Number is { } number && IsActive(number, sysfs);

    /// <summary>The driver as sysfs describes it; null if it does not.</summary>
    internal WatchdogDriver? Driver
    {
        get
        {
            if (Number is not { } number || Attribute(sysfs, number, "options") is not ['0', 'x', .. var digits])
            {
                return null;
            }
            var options = uint.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            return new WatchdogDriver(options, Attribute(sysfs, number, "identity") ?? "");
        }
    }

    string? Number
    {
        get
        {
            FileStatus status;
            var isFound = Libc.statx(Libc.AT_FDCWD, path, 0, Libc.STATX_TYPE, &status) == 0;
            return isFound ? $"{status.DeviceMajor}:{status.DeviceMinor}" : null;
        }
    }

    public void Open()
    {
        descriptor = Libc.open(path, Libc.O_RDWR | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            throw Failed("opening", Marshal.GetLastPInvokeError());
        }
    }

    public (uint Options, string Identity) Support()
    {
        WatchdogInfo info = default;
        Call(Libc.WDIOC_GETSUPPORT, "WDIOC_GETSUPPORT", &info);
        var identity = new ReadOnlySpan<byte>(info.Identity, 32);
        var end = identity.IndexOf((byte)0);
        return (info.Options, Encoding.UTF8.GetString(end < 0 ? identity : identity[..end]));
    }

    public TimeSpan SetTimeout(TimeSpan timeout)
    {
        var seconds = (int)timeout.TotalSeconds;
        Call(Libc.WDIOC_SETTIMEOUT, "WDIOC_SETTIMEOUT", &seconds);
        // Some drivers report the rounded timeout only when it is read back, so use the larger value.
        var has = seconds;
        Call(Libc.WDIOC_GETTIMEOUT, "WDIOC_GETTIMEOUT", &has);
        return TimeSpan.FromSeconds(Math.Max(seconds, has));
    }

    public void SetPretimeout(TimeSpan before)
    {
        var seconds = (int)before.TotalSeconds;
        Call(Libc.WDIOC_SETPRETIMEOUT, "WDIOC_SETPRETIMEOUT", &seconds);
    }

    public void KeepAlive()
    {
        var ignored = 0;
        Call(Libc.WDIOC_KEEPALIVE, "WDIOC_KEEPALIVE", &ignored);
    }

    public void MagicClose()
    {
        var magic = (byte)'V';
        var written = Libc.write(descriptor, &magic, 1);
        var error = Marshal.GetLastPInvokeError();
        _ = Libc.close(descriptor);
        descriptor = -1;
        if (written != 1)
        {
            throw Failed("writing the magic byte to", error);
        }
    }

    /// <param name="number">The device as <c>MAJOR:MINOR</c>, since its path may be a symbolic link or a udev name.</param>
    public static bool HasNoWayOut(string sysfs, string number) => Attribute(sysfs, number, "nowayout") == "1";

    /// <summary>Whether a program has started the watchdog. Only one program can have it open.</summary>
    public static bool IsActive(string number, string sysfs = "/sys/class/watchdog") => Attribute(sysfs, number, "state") == "active";

    /// <summary>
    /// <c>ipmi_watchdog</c> takes <c>/dev/watchdog</c> if it is loaded first, and has no entry in the watchdog class. Any other hardware
    /// driver that has that name links it to its device.
    /// </summary>
    static bool IsIpmi(string sysfs, string? number) => number == FirstWatchdog
        && Directory.Exists(IpmiParameters(sysfs)) && !Directory.Exists(System.IO.Path.GetFullPath($"{sysfs}/../misc/watchdog/device"));

    static string IpmiParameters(string sysfs) => System.IO.Path.GetFullPath($"{sysfs}/../../module/ipmi_watchdog/parameters");

    string? IpmiParameter(string name) => IsIpmi(sysfs, Number) ? Sysfs.Text($"{IpmiParameters(sysfs)}/{name}") : null;

    static string? Attribute(string sysfs, string number, string name)
    {
        // softdog has no device either, so it may be the owner.
        if (IsIpmi(sysfs, number) && Sysfs.Text($"{sysfs}/watchdog0/identity") != "Software Watchdog")
        {
            return null;
        }
        var described = number == FirstWatchdog ? System.IO.Path.Combine(sysfs, "watchdog0")
            : Directory.Exists(sysfs) ? Directory.EnumerateDirectories(sysfs).FirstOrDefault(device => Sysfs.Text($"{device}/dev") == number) : null;
        return described is null ? null : Sysfs.Text($"{described}/{name}");
    }

    void Call(nuint request, string name, void* argument)
    {
        if (Libc.ioctl(descriptor, request, argument) < 0)
        {
            throw Failed($"{name} on", Marshal.GetLastPInvokeError());
        }
    }

    IOException Failed(string what, int error) => new($"{what} {path} failed: {Marshal.GetPInvokeErrorMessage(error)} (errno {error})");
}
