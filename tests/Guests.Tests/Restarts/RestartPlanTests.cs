using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Restarts;
using OvirtSpm.Guests.Runs;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>The decisions that need more than two hosts or one guest.</summary>
public sealed class RestartPlanTests
{
    const long GiB = 1L << 30;

    const string NoRoom = "the receiving hosts have too little memory left. To start it on a host, run 'spm guest start small' there";

    static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 1, true)]
    [InlineData(119, 120, false)]
    [InlineData(120, 119, true)]
    public void H22_while_most_hosts_are_silent_only_those_that_are_off_are_fenced(int silent, int renewing, bool onlyIfOff)
    {
        var hosts = Enumerable.Range(1, silent + renewing).Select(id => id <= silent ? Silent(id) : Receiver(id, 8));

        Assert.Equal(new FenceOrder("h1", onlyIfOff), RestartPlan.FenceOf(Site([.. hosts]), "h1", admitted: []));
    }

    [Fact]
    public void The_guests_of_one_host_are_spread_by_room_and_the_largest_are_placed_first()
    {
        var site = Site([Silent(1), Receiver(2, 10), Receiver(3, 7)], Run("small", 2), Run("large", 8), Run("middle", 6), Run("late", 2));

        var plan = RestartPlan.Of(site).Select(one => $"{one.Guest.Name}: {(one.Targets is [var first, ..] ? first.Name : one.Why)}");

        Assert.Equal(["large: h2", "middle: h3", "late: h2", $"small: {NoRoom}"], plan);
    }

    [Fact]
    public void Hosts_on_which_a_start_has_failed_come_last()
    {
        var run = Run("db", 1) with { Attempts = [new(Now.AddMinutes(-3), "h2")] };

        var decision = Assert.Single(RestartPlan.Of(Site([Silent(1), Receiver(2, 9), Receiver(3, 2), Receiver(4, 4)], run)));

        Assert.Equal(["h4", "h3", "h2"], decision.Targets.Select(host => host.Name));
    }

    [Theory]
    [InlineData("h2", "Running")]
    [InlineData("h1 h2", "Running")]
    [InlineData("h1", "Down")]
    [InlineData("h3", "Unknown")]
    [InlineData("h1 h4", "Down")]
    public void A_guest_is_down_only_if_no_host_that_has_its_disks_may_run_it(string writers, string standing)
    {
        var run = Run("db", 1) with { Writers = writers.Split(' ') };
        var site = Site([Silent(1), Receiver(2, 8), Silent(3), new(4, "h4", "", Presence.Left)], run);

        Assert.Equal(standing, $"{GuestStanding.Of(run, site).State}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_guests_of_a_node_that_has_stopped_are_not_restarted(bool isMarked)
    {
        var run = Run("db", 1) with { IsMarked = isMarked };

        var decision = Assert.Single(RestartPlan.Of(Site([new(1, "h1", "", Presence.Left), Receiver(2, 8)], run)));

        Assert.Equal((Standing.Unknown, 0), (decision.Standing.State, decision.Targets.Count));
    }

    [Fact]
    public void H29_free_disks_are_no_evidence_of_a_failure()
    {
        var run = Run("db", 1) with { Writers = [], DownFor = TimeSpan.FromHours(1) };
        HostStanding[] unproven = [Receiver(1, 8), Silent(1), new(1, "h1", "", Presence.Left)];

        Assert.All(unproven, host => Assert.Empty(Assert.Single(RestartPlan.Of(Site([host, Receiver(2, 8)], run))).Targets));
        Assert.NotEmpty(Assert.Single(RestartPlan.Of(Site([Silent(1) with { IsGone = true }, Receiver(2, 8)], run))).Targets);
    }

    [Fact]
    public void H31_huge_pages_and_ordinary_memory_have_separate_accounts()
    {
        var huge = Run("huge", 4) with { Memory = new(4 * GiB, IsHuge: true) };
        var withPages = Receiver(3, 1) with { Room = new(GiB) { FreeHugeBytes = 16 * GiB } };

        var plan = RestartPlan.Of(Site([Silent(1), Receiver(2, 8), withPages], huge, Run("plain", 2)));

        Assert.Equal(["huge: h3", "plain: h2"], plan.Select(one => $"{one.Guest.Name}: {Assert.Single(one.Targets).Name}"));
    }

    [Fact]
    public void Lower_orders_get_the_memory_first_and_only_allowed_hosts_are_tried()
    {
        var first = Run("first", 2) with { Order = 1, Hosts = ["h1", "h2"] };

        var plan = RestartPlan.Of(Site([Silent(1), Receiver(2, 8), Receiver(3, 3)], Run("large", 8), first));

        Assert.Equal(["first: h2", "large: "], plan.Select(one => $"{one.Guest.Name}: {string.Concat(one.Targets.Select(to => to.Name))}"));
    }

    [Fact]
    public void Readiness_names_the_missing_fence_agent_and_the_guests_that_would_find_no_room()
    {
        var unfenced = Receiver(1, 50) with { FenceProblem = HostRoom.NoFenceAgent };
        var site = Site([unfenced, Receiver(2, 5)], Run("a", 4), Run("b", 2), Run("c", 1));

        Assert.Equal(
            [
                "guests 'a', 'b', 'c' would not be restarted if 'h1' failed: a fence agent for that host is missing. Create its file in "
                    + "/etc/spm/fence on every other host",
                "guest 'b' would not be restarted if 'h1' failed: the receiving hosts have too little memory left",
            ],
            RestartReadiness.Of(site));
        Assert.Equal(3, RestartReadiness.Count(site));
    }

    [Fact]
    public void Attempts_count_for_a_day()
    {
        RestartAttempt[] attempts = [new(Now.AddHours(-25), "h1"), new(Now.AddHours(-23), "h2")];

        Assert.Equal(attempts[1..], RestartAttempt.Recent(attempts, Now));
        Assert.Null(RestartAttempt.Recent(attempts, Now.AddHours(2)));
    }

    [Theory]
    [InlineData("<memory>1024</memory>", 1 << 20)]
    [InlineData("<memory unit='M'> 3 </memory>", 3 << 20)]
    [InlineData("<memory unit='gib'>1</memory>", 1 << 30)]
    [InlineData("<memory unit='MB'>5</memory>", 5_000_000)]
    [InlineData("<memory unit='bytes'>7</memory>", 7)]
    [InlineData("", 0)]
    public void Memory_has_the_units_of_libvirt(string element, long bytes) =>
        Assert.Equal(
            bytes, GuestMemory.Of(DomainXml.Parse($"<domain><name>a</name><uuid>{Guid.AllBitsSet}</uuid>{element}</domain>")).Bytes);

    static HostStanding Silent(int id) => new(id, $"h{id}", "", Presence.Silent) { IsSeen = true };

    static HostStanding Receiver(int id, int freeGiB) =>
        new(id, $"h{id}", "", Presence.Renewing) { Room = new(freeGiB * GiB) { FreeHugeBytes = 0 } };

    static WantedGuest Run(string name, int gib) =>
        new(Guid.Empty, name, Guid.Empty, "h1") { IsMarked = true, Memory = new(gib * GiB, IsHuge: false), Writers = ["h1"] };

    static RestartSite Site(HostStanding[] hosts, params WantedGuest[] runs) => new(hosts, runs, Now, TimeSpan.FromHours(1));
}
