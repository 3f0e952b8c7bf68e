using OvirtSpm.Leases;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

/// <summary>R21: fed while the deadline holds and never after it; disarmed only when told; refused when its time does not fit.</summary>
public sealed class DeviceWatchdogTests : IDisposable
{
    static readonly LeaseTiming Timing = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3));

    readonly ManualClock clock = new();
    readonly FakeFile file = new();
    readonly ListLogger log = new();
    readonly DeviceWatchdog watchdog;

    public DeviceWatchdogTests() => watchdog = new DeviceWatchdog(file, clock, log);

    public void Dispose() => watchdog.Dispose();

    [Fact]
    public void What_a_former_life_left_armed_is_disarmed_at_start_and_nothing_is_armed_then()
    {
        Assert.Null(watchdog.Prepare(Timing));
        Assert.Equal(["open", "set 3", "magic close"], file.Calls);
        Assert.False(watchdog.IsArmed);
    }

    [Theory]
    [InlineData("i6300ESB timer", 0x8180, "set 59")]
    [InlineData("SP5100 TCO timer", 0x8180, "set 61")]
    [InlineData("IPMI", 0, "set 61")]
    [InlineData("iTCO_wdt", 0x8180, "set 30")]
    [InlineData("wdat_wdt", 0x8180, "set 30")]
    [InlineData("Software Watchdog", 0x8380, "set 61, pre 15")]
    [InlineData("HPE iLO2+ HW Watchdog Timer", 0x8380, "set 61, pre 0")]
    public void R21_each_driver_is_set_so_that_it_resets_within_W(string identity, uint options, string calls)
    {
        (file.Identity, file.Options) = (identity, options);
        Assert.Null(watchdog.Prepare(new LeaseTiming(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(61))));
        file.Clear();

        Assert.Null(watchdog.Feed(TimeSpan.FromHours(1)));

        Assert.Equal($"open, {calls}", string.Join(", ", file.Calls.Where(call => call != "fed")));
    }

    [Fact]
    public void A_timer_that_counts_twice_is_refused_if_it_keeps_a_timeout_above_half_of_W()
    {
        (file.Identity, file.Takes) = ("iTCO_wdt", TimeSpan.FromSeconds(31));
        Assert.Contains("reset up to 142 s", watchdog.Prepare(new LeaseTiming(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(60))));
    }

    [Theory]
    [InlineData("iTCO_wdt", 60, 60, true)]
    [InlineData("iTCO_wdt", 30, 60, false)]
    [InlineData("iTCO_wdt", 60, 120, false)]
    [InlineData("Software Watchdog", 60, 60, false)]
    public void A_timer_that_counts_twice_behind_wdmd_is_reported_if_it_exceeds_W(string identity, int timeout, int limit, bool isLate)
    {
        var sysfs = Directory.CreateTempSubdirectory("spm-watchdog-");
        var device = sysfs.CreateSubdirectory("watchdog0").FullName;
        File.WriteAllText($"{device}/identity", identity);
        File.WriteAllText($"{device}/state", "active");
        File.WriteAllText($"{device}/timeout", $"{timeout}");

        var warning = WdmdWatchdog.WhyLate(new LeaseTiming(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(limit)), sysfs.FullName);

        sysfs.Delete(recursive: true);
        Assert.Equal(isLate, warning is not null);
    }

    /// Open, it counts down: closed without the magic it would reset a machine whose node only refused to start.
    [Fact]
    public void A_device_that_refuses_its_timeout_is_refused_and_closed_in_order()
    {
        file.RefusesTimeout = true;
        Assert.Contains("too long", watchdog.Prepare(Timing), StringComparison.Ordinal);
        Assert.Equal(["open", "magic close"], file.Calls);
    }

    /// Its magic close succeeds and stops nothing: a host was reset a timeout after each start of its node.
    [Fact]
    public void A_device_that_cannot_be_stopped_is_refused_without_opening_it()
    {
        file.IsUnstoppable = true;
        var refused = watchdog.Prepare(Timing);
        Assert.Contains("nowayout", refused, StringComparison.Ordinal);
        Assert.Contains("nowayout=0", refused, StringComparison.Ordinal);
        Assert.Empty(file.Calls);
    }

    [Fact]
    public void What_can_no_longer_be_stopped_since_the_start_is_not_armed()
    {
        Assert.Null(watchdog.Prepare(Timing));
        file.Clear();
        file.IsUnstoppable = true;
        Assert.Contains("nowayout", watchdog.Feed(TimeSpan.FromSeconds(8)), StringComparison.Ordinal);
        Assert.False(watchdog.IsArmed);
        Assert.Empty(file.Calls);
    }

    /// The kernel describes watchdogN under its own number; /dev/watchdog is watchdog0 under another one.
    [Fact]
    public void The_kernel_is_asked_whether_a_device_can_be_stopped_whatever_its_name()
    {
        var sysfs = Directory.CreateTempSubdirectory("spm-watchdog-").FullName;
        try
        {
            Describe("watchdog0", "248:0", "1");
            // The number of /dev/null, which can be asked for here.
            Describe("watchdog1", "1:3", "1");
            Describe("watchdog2", "248:2", "0");
            Assert.True(WatchdogFile.HasNoWayOut(sysfs, WatchdogFile.FirstWatchdog));
            Assert.True(new WatchdogFile("/dev/null", sysfs).IsUnstoppable);
            Assert.False(WatchdogFile.HasNoWayOut(sysfs, "248:2"));
            Assert.False(WatchdogFile.HasNoWayOut(sysfs, "248:7"));
            File.WriteAllText($"{sysfs}/watchdog0/state", "active\n");
            File.WriteAllText($"{sysfs}/watchdog2/state", "inactive\n");
            Assert.True(WatchdogFile.IsActive(WatchdogFile.FirstWatchdog, sysfs));
            Assert.False(WatchdogFile.IsActive("248:2", sysfs));
            Assert.False(WatchdogFile.HasNoWayOut(Path.Combine(sysfs, "absent"), "248:0"));
        }
        finally
        {
            Directory.Delete(sysfs, recursive: true);
        }

        void Describe(string name, string number, string nowayout)
        {
            var device = Directory.CreateDirectory(Path.Combine(sysfs, name)).FullName;
            File.WriteAllText(Path.Combine(device, "dev"), number + "\n");
            File.WriteAllText(Path.Combine(device, "nowayout"), nowayout + "\n");
        }
    }

    /// A device that can says so before it fires; one that then cannot is used all the same.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void What_comes_before_the_reset_is_announced_by_a_device_that_can(bool refuses)
    {
        (file.Options, file.RefusesPretimeout) = (0x8380, refuses);
        Assert.Null(watchdog.Prepare(Timing));
        file.Clear();
        Assert.Null(watchdog.Feed(TimeSpan.FromSeconds(8)));
        Assert.Equal(["open", "set 3", "pre 1", "fed"], file.Calls.Take(4));
        Assert.Equal(refuses, log.Any(line => line.Contains("without a pretimeout warning", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Fed_again_and_again_while_the_deadline_holds_and_not_once_after_it()
    {
        watchdog.Prepare(Timing);
        file.Clear();
        Assert.Null(watchdog.Feed(TimeSpan.FromSeconds(8)));
        Assert.Equal(["open", "set 3", "fed"], file.Calls.Take(3));
        Assert.True(watchdog.IsArmed);
        await AsyncWait.UntilAsync(() => file.Fed >= 3);

        // The first moment at which others may count it as over.
        clock.Pass(TimeSpan.FromSeconds(8));
        Assert.True(watchdog.IsArmed);
        var fed = file.Fed;
        await Task.Delay(TimeSpan.FromSeconds(3) / 4 * 2.5, TestContext.Current.CancellationToken);
        Assert.Equal(fed, file.Fed);
        Assert.DoesNotContain("magic close", file.Calls);

        // A renewal that came in time after all.
        Assert.Null(watchdog.Feed(TimeSpan.FromSeconds(16)));
        Assert.Equal(fed + 1, file.Fed);
        Assert.Single(file.Calls, call => call == "open");
    }

    [Fact]
    public void Disarmed_when_nothing_is_outstanding_and_armed_again_for_the_next_term()
    {
        watchdog.Prepare(Timing);
        watchdog.Feed(TimeSpan.FromSeconds(8));
        watchdog.Disarm();
        Assert.Equal("magic close", file.Calls[^1]);
        Assert.False(watchdog.IsArmed);
        file.Clear();
        watchdog.Disarm();
        Assert.Empty(file.Calls);
        watchdog.Feed(TimeSpan.FromSeconds(8));
        Assert.Equal(["open", "set 3", "fed"], file.Calls.Take(3));
    }

    [Fact]
    public void A_deadline_that_has_passed_already_arms_without_feeding()
    {
        watchdog.Prepare(Timing);
        clock.Pass(TimeSpan.FromSeconds(9));
        watchdog.Feed(TimeSpan.FromSeconds(8));
        Assert.Equal(0, file.Fed);
        Assert.True(watchdog.IsArmed);
    }

    [Theory]
    [InlineData(0x8180, 4, 3, "sets a timeout of 4 s when 3 s is requested: this host would be reset up to 12 s after its last renewal, "
        + "but other hosts take over after 11 s")]
    [InlineData(0x8180, 3, 0, "cannot protect a pool whose watchdog timeout W is 0 s")]
    [InlineData(0x8080, 3, 3, "lacks a required feature")]
    public void A_device_that_does_not_fit_the_arithmetic_is_refused_and_left_disarmed(uint options, int takes, int poolTimeout, string expected)
    {
        (file.Options, file.Takes) = (options, TimeSpan.FromSeconds(takes));
        var refused = watchdog.Prepare(new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(poolTimeout)));
        Assert.Contains(expected, refused, StringComparison.Ordinal);
        Assert.Equal(options == 0x8180, refused!.Contains("a host is dead after  8T + W", StringComparison.Ordinal));
        Assert.Equal("magic close", file.Calls[^1]);
    }

    [Fact]
    public void A_device_that_cannot_be_opened_is_named_when_it_is_armed()
    {
        watchdog.Prepare(Timing);
        file.Fails = true;
        Assert.Contains("no such watchdog", watchdog.Feed(TimeSpan.FromSeconds(8)), StringComparison.Ordinal);
        Assert.False(watchdog.IsArmed);
        Assert.Contains("no such watchdog", watchdog.Prepare(Timing), StringComparison.Ordinal);
    }

    [Fact]
    public void A_path_that_is_no_watchdog_is_refused_with_the_call_that_failed()
    {
        using var missing = new DeviceWatchdog(new WatchdogFile("/nonexistent/watchdog"), clock, log);
        Assert.Contains("opening /nonexistent/watchdog failed", missing.Prepare(Timing), StringComparison.Ordinal);
        using var other = new DeviceWatchdog(new WatchdogFile("/dev/null"), clock, log);
        Assert.Contains("WDIOC_GETSUPPORT on /dev/null failed", other.Prepare(Timing), StringComparison.Ordinal);
    }

    sealed class FakeFile : IWatchdogFile
    {
        readonly List<string> calls = [];

        public string Path => "/dev/fake";

        public bool IsUnstoppable { get; set; }

        public uint Options { get; set; } = 0x8180;

        public string Identity { get; set; } = "Fake";

        public TimeSpan? Takes { get; set; }

        public bool Fails { get; set; }

        public IReadOnlyList<string> Calls
        {
            get
            {
                lock (calls)
                {
                    return [.. calls];
                }
            }
        }

        public int Fed => Calls.Count(call => call == "fed");

        public void Clear()
        {
            lock (calls)
            {
                calls.Clear();
            }
        }

        public void Open()
        {
            if (Fails)
            {
                throw new IOException("no such watchdog");
            }
            Note("open");
        }

        public (uint Options, string Identity) Support() => (Options, Identity);

        public bool RefusesTimeout { get; set; }

        public bool RefusesPretimeout { get; set; }

        public void SetPretimeout(TimeSpan before)
        {
            Note($"pre {before.TotalSeconds:0}");
            if (RefusesPretimeout)
            {
                throw new IOException("no governor");
            }
        }

        public TimeSpan SetTimeout(TimeSpan timeout)
        {
            if (RefusesTimeout)
            {
                throw new IOException("this timeout is too long for the device");
            }
            Note($"set {timeout.TotalSeconds}");
            return Takes ?? timeout;
        }

        public void KeepAlive() => Note("fed");

        public void MagicClose() => Note("magic close");

        void Note(string call)
        {
            lock (calls)
            {
                calls.Add(call);
            }
        }
    }
}
