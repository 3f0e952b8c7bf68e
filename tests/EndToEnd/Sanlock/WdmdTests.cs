using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Watchdogs;

namespace OvirtSpm.EndToEnd.Sanlock;

/// <summary>Our client of wdmd against the real daemon: 3.8.5 has its device open from the start, later ones open it when a client asks.</summary>
[Trait("suite", "sanlock")]
public sealed class WdmdTests
{
    static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task The_daemon_is_asked_for_its_timeout_and_refused_when_that_does_not_fit()
    {
        await using var daemon = await WdmdDaemon.StartAsync();
        using var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Contains("wdmd checks every 10 s", watchdog.Prepare(new LeaseTiming(TimeSpan.FromSeconds(1), Minute)),
            StringComparison.Ordinal);
        await DeviceIsLeftAsync(daemon);
        var half = watchdog.Prepare(new LeaseTiming(TimeSpan.FromSeconds(10), Minute / 2));
        if (daemon.OpensWhenAsked)
        {
            Assert.Null(half);
        }
        else
        {
            Assert.Contains("up to 140 s after its last renewal; other hosts take over after 110 s", half, StringComparison.Ordinal);
            Assert.Contains("8T + W", half, StringComparison.Ordinal);
        }
        Assert.False(watchdog.IsArmed);
        Assert.DoesNotContain("register", daemon.Log, StringComparison.Ordinal);
        await DeviceIsLeftAsync(daemon);
    }

    [Fact]
    public async Task While_it_is_told_in_time_the_daemon_feeds_the_device_and_when_it_is_let_go_this_machine_lives_on()
    {
        await using var daemon = await WdmdDaemon.StartAsync();
        using var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Null(watchdog.Feed(Now + Minute));
        Assert.Equal("keepalive", daemon.DeviceCalls[^1]);
        await daemon.UntilAsync("it knows us", () => daemon.Log.Contains("spm test", StringComparison.Ordinal) && daemon.Log.Contains("test_live", StringComparison.Ordinal));
        var fed = Keepalives(daemon);
        await daemon.UntilAsync("it feeds on", () => Keepalives(daemon) > fed);
        Assert.Null(watchdog.Feed(Now + TimeSpan.FromSeconds(5)));
        watchdog.Disarm();
        Assert.False(watchdog.IsArmed);
        // Five seconds would not be enough for it to feed, had it not forgotten us.
        fed = Keepalives(daemon);
        await daemon.UntilAsync("it feeds without us, or stops the device", () => daemon.OpensWhenAsked ? daemon.DeviceCalls[^1] == "close" : Keepalives(daemon) > fed);
        Assert.DoesNotContain("closed unclean", daemon.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deadline_that_is_not_renewed_stops_the_feeding_until_it_is()
    {
        await using var daemon = await WdmdDaemon.StartAsync();
        var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Null(watchdog.Feed(Now + TimeSpan.FromSeconds(12)));
        // Closed without the magic byte: from here the device counts down, and no call stops it.
        await daemon.UntilAsync("it stops feeding", () => daemon.Log.Contains("closed unclean", StringComparison.Ordinal));
        // wdmd writes that line before it closes the device.
        await daemon.UntilAsync("it closes the device", () => daemon.DeviceCalls[^1] == "close");
        Assert.Null(watchdog.Feed(Now + Minute));
        await daemon.UntilAsync("a renewal in time opens it again", () => daemon.DeviceCalls[^1] == "keepalive");
        watchdog.Disarm();
    }

    [Fact]
    public void Without_a_daemon_the_start_is_refused_with_the_remedy()
    {
        using var watchdog = new WdmdWatchdog("/nonexistent/wdmd.sock", "spm test", BootTimeProvider.Instance, NullLogger.Instance);
        Assert.Contains("Start wdmd", watchdog.Prepare(Timing), StringComparison.Ordinal);
        Assert.NotNull(watchdog.Feed(Now + Minute));
        Assert.False(watchdog.IsArmed);
    }

    static LeaseTiming Timing => new(TimeSpan.FromSeconds(10), Minute);

    static TimeSpan Now => BootTimeProvider.Instance.GetElapsedTime(0);

    static WdmdWatchdog Client(WdmdDaemon daemon) => new(daemon.SocketPath, "spm test", BootTimeProvider.Instance, NullLogger.Instance);

    /// <summary>A node that only starts leaves nothing running where it is the only client.</summary>
    static Task DeviceIsLeftAsync(WdmdDaemon daemon) => daemon.UntilAsync("the device is as before", () => !daemon.OpensWhenAsked || daemon.DeviceCalls[^1] == "close");

    static int Keepalives(WdmdDaemon daemon) => daemon.DeviceCalls.Count(call => call == "keepalive");
}
