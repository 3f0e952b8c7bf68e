using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>The machine's watchdog through the daemon wdmd, which shares it with sanlock and others.</summary>
/// <remarks>
/// wdmd feeds the device while no client's expiry time has passed; the device fires one fire timeout after the last feed. Up to 3.8.5, wdmd
/// opens the device at startup with a 60 s timeout. Later versions open it only at a client's request, with that client's timeout, and
/// close it after the last client, so merely registering gives no protection. This class therefore requests the device, and trusts it only
/// if wdmd reports a recent feed. A client that disconnects while armed keeps its expiry time, and no other connection can clear it: see
/// <see cref="KeptConnection"/>.
/// </remarks>
/// <param name="name">The client name shown in wdmd's log.</param>
public sealed class WdmdWatchdog(string socketPath, string name, TimeProvider bootClock, ILogger log) : IWatchdog, IDisposable
{
    public const string DefaultSocket = "/run/wdmd/wdmd.sock";

    static readonly TimeSpan SocketTimeout = TimeSpan.FromSeconds(2);

    readonly Lock gate = new();
    LeaseTiming? timing;
    Socket? held;
    TimeSpan resetBy;

    /// <summary>Preserves the connection across a crash. If null, a crash while the watchdog is armed resets the host.</summary>
    public KeptConnection? Kept { get; init; }

    public bool IsUnsafe => false;

    public string Name => "wdmd";

    public string? PendingReset => bootClock.GetElapsedTime(0) >= resetBy ? null
        : "wdmd is about to reset this host, because the node and its keeper process were both killed while the watchdog was armed. "
            + "Shut down or migrate the guests now";

    public string? LateReset => timing is null ? null : WhyLate(timing);

    public bool IsArmed
    {
        get
        {
            lock (gate)
            {
                return held is not null;
            }
        }
    }

    /// <summary>wdmd 3.8 believes the timeout of every driver, so the running devices are judged by what sysfs shows of them.</summary>
    /// <returns>Null if none is known to reset this host later than W.</returns>
    public static string? WhyLate(LeaseTiming timing, string sysfs = "/sys/class/watchdog")
    {
        var devices = Directory.Exists(sysfs) ? Directory.GetDirectories(sysfs) : [];
        foreach (var device in devices.Where(device => Sysfs.Text($"{device}/state") == "active"))
        {
            var driver = new WatchdogDriver(0, Sysfs.Text($"{device}/identity") ?? "");
            var seconds = int.TryParse(Sysfs.Text($"{device}/timeout"), out var timeout) ? timeout * driver.Stretch : 0;
            if (driver.Stretch >= 2 && seconds > timing.WatchdogTimeout.TotalSeconds)
            {
                return $"wdmd has set {driver.Identity} to {timeout} s, so it may reset this host only after {seconds:0} s, when other "
                    + $"hosts have already taken over. Give wdmd another device, or set the pool's --watchdog-timeout to {seconds:0}";
            }
        }
        return null;
    }

    /// <summary>Asks the daemon as a starting node does, but leaves a crashed node's connection alone.</summary>
    /// <returns>Why a node with these timeouts cannot use wdmd; null if it can.</returns>
    public string? Try(LeaseTiming timing)
    {
        try
        {
            // A temporary connection. When it closes, wdmd closes the device unless another client needs it.
            using var daemon = Connect();
            // Any past feed is enough here. If wdmd stopped feeding because a client died, the machine is about to be reset, and the
            // node should serve its guests until then.
            return OpenDevice(daemon, timing, fedWithin: TimeSpan.MaxValue);
        }
        catch (SocketException failed)
        {
            return $"wdmd does not respond at {socketPath}: {failed.Message}. Start wdmd, or choose another --watchdog";
        }
    }

    public string? Prepare(LeaseTiming timing)
    {
        lock (gate)
        {
            this.timing = timing;
            if (Kept?.Recover(Release) == false)
            {
                resetBy = bootClock.GetElapsedTime(0) + timing.HostDead;
                log.Error($"{PendingReset}");
            }
            return Try(timing);
        }
    }

    public string? Feed(TimeSpan expiresAt)
    {
        lock (gate)
        {
            try
            {
                if (held is not null)
                {
                    SendExpiry(held, expiresAt);
                    return null;
                }
            }
            catch (SocketException failed)
            {
                // A restarted wdmd does not know this client, and may have stopped the device.
                log.Warn($"the connection to wdmd was lost: {failed.Message}. Reconnecting");
                Kept?.Close(held!);
                held!.Dispose();
                held = null;
            }
            try
            {
                return PendingReset ?? Hold(expiresAt);
            }
            catch (SocketException failed)
            {
                log.Warn($"wdmd could not be notified: {failed.Message}");
                return failed.Message;
            }
        }
    }

    public void Disarm()
    {
        lock (gate)
        {
            if (held is null)
            {
                return;
            }
            try
            {
                Release(held);
            }
            catch (SocketException failed)
            {
                log.Error($"wdmd could not be notified that no writes are outstanding, and may reset this host: {failed.Message}");
            }
            Kept?.Close(held);
            held.Dispose();
            held = null;
        }
    }

    public void Dispose() => Disarm();

    string? Hold(TimeSpan expiresAt)
    {
        var daemon = Connect();
        try
        {
            var prepared = timing ?? throw new InvalidOperationException("armed before it was prepared");
            daemon.Send(WdmdMessage.Of(WdmdMessage.Register, name: name));
            if (OpenDevice(daemon, prepared, fedWithin: prepared.WatchdogTimeout / 2) is { } unguarded)
            {
                return unguarded;
            }
            Kept?.Keep(daemon);
            daemon.Send(WdmdMessage.Of(WdmdMessage.Hold));
            SendExpiry(daemon, expiresAt);
            (held, daemon) = (daemon, null);
            return null;
        }
        finally
        {
            if (daemon is not null)
            {
                Kept?.Close(daemon);
                daemon.Dispose();
            }
        }
    }

    /// <summary>
    /// R26: sends the expiry in CLOCK_MONOTONIC, wdmd's clock. It is rounded down, so that wdmd never feeds past our deadline.
    /// </summary>
    void SendExpiry(Socket daemon, TimeSpan expiresAt)
    {
        var now = BootTimeProvider.Monotonic();
        var left = expiresAt - bootClock.GetElapsedTime(0);
        daemon.Send(WdmdMessage.Of(WdmdMessage.Live, (ulong)now.TotalSeconds, (ulong)Math.Max(1, (now + left).TotalSeconds)));
    }

    /// <returns>Why wdmd cannot protect this host; null if the device is open, is being fed, and has a suitable timeout.</returns>
    static string? OpenDevice(Socket daemon, LeaseTiming timing, TimeSpan fedWithin)
    {
        daemon.Send(WdmdMessage.Of(WdmdMessage.Open, fireTimeout: timing.WatchdogTimeout));
        // Send Status without waiting: 3.8.5 does not answer Open, so the first reply reveals the version without a timeout.
        daemon.Send(WdmdMessage.Of(WdmdMessage.Status));
        var answer = Receive(daemon);
        var isRefused = false;
        if (WdmdMessage.Command(answer) == WdmdMessage.Open)
        {
            isRefused = WdmdMessage.FireTimeout(answer) == TimeSpan.Zero;
            answer = Receive(daemon);
        }
        var (fires, tests) = (WdmdMessage.FireTimeout(answer), WdmdMessage.TestInterval(answer));
        // wdmd stops feeding once the expiry is within one test interval. A single failed renewal must not trigger that.
        var leftAfterOneFailure = timing.Expiry - 2 * (timing.RenewalInterval + LeaseTiming.RenewalPause);
        if (leftAfterOneFailure <= tests)
        {
            return $"wdmd checks every {tests.TotalSeconds:0} s and stops feeding the watchdog when less than that is left; "
                + $"8 T = {timing.Expiry.TotalSeconds:0} s leaves too little after one failed renewal. Use a watchdog device, "
                + $"or a pool with a larger --io-timeout.\n{timing.Explain()}";
        }
        if (fires > timing.WatchdogTimeout || fires <= TimeSpan.Zero)
        {
            return $"wdmd resets this host {fires.TotalSeconds:0} s after its deadline, which is up to "
                + $"{(timing.Expiry + fires).TotalSeconds:0} s after its last renewal; other hosts take over after "
                + $"{timing.HostDead.TotalSeconds:0} s. Use a watchdog device, "
                + $"or a pool with --watchdog-timeout {fires.TotalSeconds:0}.\n{timing.Explain()}";
        }
        if (isRefused)
        {
            return $"wdmd cannot open its watchdog device with a timeout of {timing.WatchdogTimeout.TotalSeconds:0} s: "
                + "nothing would reset this host. See its log for the cause and fix it, or choose another --watchdog";
        }
        var fed = WdmdMessage.LastKeepalive(answer);
        var since = BootTimeProvider.Monotonic() - fed;
        return fed > TimeSpan.Zero && since <= fedWithin ? null
            : "wdmd has "
                + $"{(fed > TimeSpan.Zero ? $"not fed its watchdog device for {since.TotalSeconds:0} s" : "never fed its watchdog device")}"
                + ": it may not reset this host in time. See its log for the cause and fix it, or choose another --watchdog";
    }

    static void Release(Socket daemon)
    {
        daemon.ReceiveTimeout = (int)SocketTimeout.TotalMilliseconds;
        daemon.Send(WdmdMessage.Of(WdmdMessage.Live));
        daemon.Send(WdmdMessage.Of(WdmdMessage.LetGo));
        // wdmd drops the unread messages of a closed connection. The reply to this one proves that it has read the others.
        daemon.Send(WdmdMessage.Of(WdmdMessage.Status));
        Receive(daemon);
    }

    static byte[] Receive(Socket daemon)
    {
        var answer = new byte[WdmdMessage.Bytes];
        for (var read = 0; read < answer.Length;)
        {
            var part = daemon.Receive(answer.AsSpan(read));
            read += part > 0 ? part : throw new SocketException((int)SocketError.ConnectionReset);
        }
        return answer;
    }

    Socket Connect()
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            SendTimeout = (int)SocketTimeout.TotalMilliseconds,
            ReceiveTimeout = (int)SocketTimeout.TotalMilliseconds,
        };
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(socketPath));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
