using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>The watchdog of a Proxmox VE host, whose daemon watchdog-mux always holds the device.</summary>
/// <remarks>
/// A connection is a client. Any byte renews it for 60 s, after which the device fires within 10 s. A client that disconnects without
/// sending <c>V</c> last resets the host. The timeout is fixed, so for a W below <see cref="ResetAfter"/> the renewals stop before the
/// deadline (R21).
/// </remarks>
public sealed class MuxWatchdog(string socketPath, TimeProvider bootClock, ILogger log) : IWatchdog, IDisposable
{
    public const string DefaultSocket = "/run/watchdog-mux.sock";

    /// <summary>
    /// The longest time from a renewal to the reset: 60 s + 10 s, plus 2 s because the daemon counts whole seconds and checks once a
    /// second.
    /// </summary>
    static readonly TimeSpan ResetAfter = TimeSpan.FromSeconds(72);

    /// <summary>The daemon feeds the device only after a second without messages, so frequent renewals would reset the host.</summary>
    static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The smallest watchdog timeout accepted. With less, watchdog-mux would expire this client before a node that has lost its storage
    /// disarms it at the deadline.
    /// </summary>
    static readonly TimeSpan ShortestTimeout = TimeSpan.FromSeconds(30);

    readonly Lock gate = new();
    TimeSpan lead = ResetAfter, renewUntil;
    Socket? client;
    ITimer? timer;

    /// <summary>Preserves the connection across a crash. If null, a crash while the watchdog is armed resets the host.</summary>
    public KeptConnection? Kept { get; init; }

    public bool IsUnsafe => false;

    public string Name => "pve";

    public bool IsArmed => Volatile.Read(ref client) is not null;

    bool MayRenew => bootClock.GetElapsedTime(0) < renewUntil;

    /// <returns>Null if watchdog-mux resets this host soon enough for these timeouts.</returns>
    public static string? WhyTooSlow(LeaseTiming timing)
    {
        // Renewals must not stop on a healthy node, which is assumed to have at least half of its lease time left.
        var needed = Math.Max(ShortestTimeout.TotalSeconds, (ResetAfter - timing.Expiry / 2).TotalSeconds);
        return timing.WatchdogTimeout.TotalSeconds >= needed ? null
            : $"watchdog-mux needs up to {ResetAfter.TotalSeconds:0} s to reset this host, which is too long for this pool. "
                + $"Use a pool with a --watchdog-timeout of at least {needed:0}.\n{timing.Explain()}";
    }

    public string? Prepare(LeaseTiming timing)
    {
        Kept?.Recover(left => left.Send("V"u8));
        if (WhyTooSlow(timing) is { } tooSlow)
        {
            return tooSlow;
        }
        lock (gate)
        {
            lead = timing.WatchdogTimeout < ResetAfter ? ResetAfter - timing.WatchdogTimeout : TimeSpan.Zero;
            var problem = Connect();
            Disarm();
            return problem;
        }
    }

    public string? Feed(TimeSpan expiresAt)
    {
        lock (gate)
        {
            renewUntil = expiresAt - lead;
            return IsArmed ? null : MayRenew ? Connect() : "the lease ends too soon for watchdog-mux to reset this host in time";
        }
    }

    public void Disarm()
    {
        lock (gate)
        {
            Send("V"u8);
            Close();
        }
    }

    public void Dispose() => Disarm();

    string? Connect()
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            Kept?.Keep(socket);
            socket.Connect(new UnixDomainSocketEndPoint(socketPath));
            (client, timer) = (socket, bootClock.CreateTimer(_ => Renew(), null, UntilRenewal(), Timeout.InfiniteTimeSpan));
            return null;
        }
        catch (SocketException)
        {
            Kept?.Close(socket);
            socket.Dispose();
            return $"watchdog-mux does not respond at {socketPath}. Start it, or choose another --watchdog";
        }
    }

    /// <summary>
    /// Aligns the renewals of all nodes on this host, because the daemon feeds the device only after a second without messages.
    /// </summary>
    TimeSpan UntilRenewal()
    {
        var left = Interval - TimeSpan.FromTicks(bootClock.GetElapsedTime(0).Ticks % Interval.Ticks);
        // A timer may fire slightly early.
        return left < TimeSpan.FromSeconds(1) ? left + Interval : left;
    }

    void Renew()
    {
        lock (gate)
        {
            if (MayRenew)
            {
                Send("\0"u8);
            }
            timer?.Change(UntilRenewal(), Timeout.InfiniteTimeSpan);
        }
    }

    void Send(ReadOnlySpan<byte> message)
    {
        try
        {
            client?.Send(message);
        }
        catch (SocketException failed)
        {
            log.Error($"the connection to watchdog-mux was lost, so this host may be reset: {failed.Message}");
            Close();
        }
    }

    void Close()
    {
        timer?.Dispose();
        if (client is not null)
        {
            Kept?.Close(client);
            client.Dispose();
        }
        (client, timer) = (null, null);
    }
}
