using System.Text;
using OvirtSpm.Leases;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.Setup;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>
/// R21: plans the watchdog for an additional block domain. A watchdog device can be opened only once, so the node that has it hands it over
/// to wdmd.
/// </summary>
/// <param name="Setting">The new node's watchdog setting.</param>
/// <param name="Owner">The domain whose node has the device now; null if nothing has to change.</param>
sealed record WatchdogSharing(string Setting, string Words, HostDomain? Owner = null)
{
    const string Wdmd = "wdmd";

    /// <summary>wdmd 3.8 tests its clients every 10 s and resets after 60 s; see <c>WdmdWatchdog</c>.</summary>
    const int MinIoSeconds = 3, MinWatchdogSeconds = 60;

    /// <param name="attached">The host's domains, each with its description if that could be read.</param>
    public static WatchdogSharing Plan(
        string? wanted, int ioSeconds, int watchdogSeconds, IReadOnlyList<(HostDomain Domain, DomainReply? Reply)> attached)
    {
        var (owner, reply) = attached.FirstOrDefault(one => one.Domain.Options.Watchdog != "none");
        var used = owner?.Options.Watchdog;
        if (wanted is null && watchdogSeconds == 0)
        {
            return new("none", "none: the domain's watchdog timeout is 0");
        }
        if (wanted is null && used is null)
        {
            var timing = new LeaseTiming(TimeSpan.FromSeconds(Math.Max(1, ioSeconds)), TimeSpan.FromSeconds(Math.Max(0, watchdogSeconds)));
            var (setting, words) = attached.Any(one => one.Reply?.Kind == "block")
                ? ("none", "none, as for this host's other LUNs. If this host hangs, a late write may reach the LUN")
                : HostWatchdog.Find(timing);
            return new(setting, words);
        }
        var wantsAnother = wanted is not (null or Wdmd) && wanted != used;
        if (used is not ['/', ..] || wantsAnother)
        {
            return new(wanted ?? used!, wanted ?? $"{used}, shared with '{owner!.Name}'");
        }
        if (Math.Min(ioSeconds, reply?.IoTimeoutSeconds ?? 0) < MinIoSeconds
            || Math.Min(watchdogSeconds, reply?.WatchdogTimeoutSeconds ?? 0) < MinWatchdogSeconds)
        {
            throw Refusal.Conflict($"the node of '{owner!.Name}' uses {used}. To share it through wdmd, that node must be running, and "
                + $"both domains need an I/O timeout of at least {MinIoSeconds} s and a watchdog timeout of at least "
                + $"{MinWatchdogSeconds} s. Change them with 'spm domain set', or specify another --watchdog.");
        }
        return ProcessRunner.Find(Wdmd, "/usr/sbin", "/sbin") is not null
            ? new(Wdmd, $"wdmd takes {used} over from the node of '{owner!.Name}', and shares it", owner)
            : throw Refusal.Conflict($"the node of '{owner!.Name}' uses {used}, and sharing it needs wdmd. Install it (Debian: sanlock), "
                + "or specify another --watchdog.");
    }

    /// <summary>Moves the device to wdmd. The owner's node must be stopped. If wdmd does not start, that node keeps the device.</summary>
    public void Apply(HostServices services)
    {
        if (Owner is null)
        {
            return;
        }
        var device = Owner.Options.Watchdog;
        // Without -w, wdmd takes the first watchdog.
        if (services.HasUnits && device is not ("/dev/watchdog" or "/dev/watchdog0"))
        {
            NodeUnit.Override("wdmd.service",
                $"[Service]\nExecStart=\nExecStart={ProcessRunner.Find(Wdmd, "/usr/sbin", "/sbin")} $wdmd_opts -w \"{device}\"\n");
        }
        services.Run(Wdmd, ["restart"], $"Start: wdmd -w {device}");
        // The daemon forks before it opens the device, so systemd reports success either way.
        if (services.HasUnits && !SpinWait.SpinUntil(() => LocalSocket.Answers(WdmdWatchdog.DefaultSocket), TimeSpan.FromSeconds(30)))
        {
            throw Refusal.Unavailable("wdmd did not start, so the domain was not attached. See 'journalctl -u wdmd'.");
        }
        services.Run(Wdmd, ["enable"]);
        // Edit the file as text, to preserve the administrator's comments.
        var settings = File.ReadAllText(Owner.File).Replace($"\"{Owner.Options.Watchdog}\"", $"\"{Wdmd}\"", StringComparison.Ordinal);
        FileReplacement.Write(Owner.File, Encoding.UTF8.GetBytes(settings), File.GetUnixFileMode(Owner.File), replace: true);
    }
}
