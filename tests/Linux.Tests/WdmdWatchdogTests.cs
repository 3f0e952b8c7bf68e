using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

/// <summary>R21 with wdmd: armed is only what it feeds. The real daemon answers in WdmdTests.</summary>
public sealed class WdmdWatchdogTests
{
    static readonly LeaseTiming Timing = Of(60);

    readonly ListLogger log = new();

    /// After 3.8.5 wdmd opens its device for the first client that asks: a host that only held on was never reset.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_device_is_asked_for_before_anything_is_held(bool opensWhenAsked)
    {
        using var daemon = new FakeWdmd(opensWhenAsked);
        using var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        Assert.False(watchdog.IsArmed);
        Assert.Equal(["open 60", "status"], daemon.Calls);
        Assert.Null(watchdog.Feed(Now + TimeSpan.FromMinutes(1)));
        Assert.True(watchdog.IsArmed);
        watchdog.Disarm();
        Assert.False(watchdog.IsArmed);
        Assert.Equal(["open 60", "status", "register", "open 60", "status", "hold", "live", "nothing outstanding", "let go", "status"], daemon.Calls);
    }

    [Fact]
    public void A_newer_daemon_takes_the_timeout_of_the_pool_and_an_older_one_has_its_own()
    {
        using var newer = new FakeWdmd(opensWhenAsked: true);
        using var asked = Client(newer);
        Assert.Null(asked.Prepare(Of(30)));
        using var older = new FakeWdmd(opensWhenAsked: false);
        using var told = Client(older);
        Assert.Contains("up to 140 s after its last renewal; other hosts take over after 110 s", told.Prepare(Of(30)),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "cannot open its watchdog device with a timeout of 60 s")]
    [InlineData(false, "never fed its watchdog device")]
    public void A_daemon_without_a_device_that_runs_is_refused_at_start_and_never_called_armed(bool refuses, string expected)
    {
        using var daemon = new FakeWdmd(opensWhenAsked: true);
        using var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        (daemon.Refuses, daemon.NeverFeeds) = (refuses, !refuses);
        Assert.Contains(expected, watchdog.Prepare(Timing), StringComparison.Ordinal);
        Assert.Contains(expected, watchdog.Feed(Now + TimeSpan.FromMinutes(1)), StringComparison.Ordinal);
        Assert.False(watchdog.IsArmed);
        Assert.DoesNotContain("hold", daemon.Calls);
    }

    /// A client that died ends the feeding: the machine is about to be reset. Guests are served until then, but it leads nothing.
    [Fact]
    public void A_daemon_that_has_stopped_feeding_lets_the_node_start_and_not_lead()
    {
        using var daemon = new FakeWdmd(opensWhenAsked: false);
        using var watchdog = Client(daemon);
        daemon.StopFeeding(TimeSpan.FromSeconds(45));
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Contains("not fed its watchdog device for 4", watchdog.Feed(Now + TimeSpan.FromMinutes(1)), StringComparison.Ordinal);
        Assert.False(watchdog.IsArmed);
    }

    /// Another wdmd knows nothing of the clients of the one before, and stops the device when it tries it.
    [Fact]
    public void A_daemon_that_was_started_anew_is_asked_anew()
    {
        using var daemon = new FakeWdmd(opensWhenAsked: true);
        using var watchdog = Client(daemon);
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Null(watchdog.Feed(Now + TimeSpan.FromMinutes(1)));
        daemon.Restart();
        Assert.Null(watchdog.Feed(Now + TimeSpan.FromMinutes(1)));
        Assert.True(watchdog.IsArmed);
        Assert.Equal(["register", "open 60", "status"], daemon.Calls.Take(3));
        daemon.End();
        Assert.NotNull(watchdog.Feed(Now + TimeSpan.FromMinutes(1)));
        Assert.False(watchdog.IsArmed);
    }

    static TimeSpan Now => BootTimeProvider.Instance.GetElapsedTime(0);

    static LeaseTiming Of(int watchdogSeconds) => new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(watchdogSeconds));

    WdmdWatchdog Client(FakeWdmd daemon) => new(daemon.SocketPath, "spm test", BootTimeProvider.Instance, log);
}
