using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Restarts;

namespace OvirtSpm.Guests.Tests.Restarts;

/// <summary>The decisions that need more than two hosts or one guest.</summary>
public sealed class RestartPlanTests
{
    const long GiB = 1L << 30;

    static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 1, true)]
    [InlineData(119, 120, false)]
    [InlineData(120, 119, true)]
    public void H22_while_most_hosts_are_silent_only_those_that_are_off_are_fenced(int silent, int renewing, bool onlyIfOff)
    {
        var hosts = Enumerable.Range(1, silent + renewing).Select(id => id <= silent ? Silent(id) : Receiver(id, 8));

        Assert.Equal(new FenceOrder("h1", onlyIfOff), RestartPlan.FenceOf(Site([.. hosts]), "h1"));
    }

    [Fact]
    public void The_guests_of_one_host_are_spread_by_room_and_the_largest_are_placed_first()
    {
        var site = Site([Silent(1), Receiver(2, 10), Receiver(3, 7)], Run("small", 2), Run("large", 8), Run("middle", 6), Run("late", 2));

        var plan = RestartPlan.Of(site).Select(one => $"{one.Run.Name}: {(one.Targets is [var first, ..] ? first.Name : one.Why)}");

        Assert.Equal(["large: h2", "middle: h3", "late: h2", "small: no receiving host has 2 GiB of memory left"], plan);
    }

    [Fact]
    public void Hosts_on_which_a_start_has_failed_come_last()
    {
        var run = Run("db", 1) with { Attempts = [new(Now.AddMinutes(-3), "h2")] };

        var decision = Assert.Single(RestartPlan.Of(Site([Silent(1), Receiver(2, 9), Receiver(3, 2), Receiver(4, 4)], run)));

        Assert.Equal(["h4", "h3", "h2"], decision.Targets.Select(host => host.Name));
    }

    [Theory]
    [InlineData("h2", false)]
    [InlineData("h1 h2", false)]
    [InlineData("h3", true)]
    [InlineData("h1 h4", true)]
    public void A_guest_is_down_only_if_no_host_that_has_its_disks_may_run_it(string writers, bool isDown)
    {
        var run = Run("db", 1) with { Writers = writers.Split(' ') };
        var site = Site([Silent(1), Receiver(2, 8), Silent(3), new(4, "h4", "", Presence.Left)], run);

        Assert.Equal(isDown, RestartPlan.IsDown(site, run));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_guests_of_a_node_that_has_stopped_are_not_down(bool isMarked)
    {
        var run = Run("db", 1) with { IsMarked = isMarked };

        Assert.Empty(RestartPlan.Of(Site([new(1, "h1", "", Presence.Left), Receiver(2, 8)], run)));
    }

    [Fact]
    public void Readiness_names_the_missing_fence_agent_and_the_guests_that_would_find_no_room()
    {
        var site = Site([Receiver(1, 50) with { CanBeCutOff = false }, Receiver(2, 5)], Run("a", 4), Run("b", 2), Run("c", 1));

        Assert.Equal(
            [
                "guests 'a', 'b', 'c' could not be restarted if 'h1' failed: a fence agent for that host is missing. Create its file in "
                    + "/etc/spm/fence on every other host",
                "guest 'b' could not be restarted if 'h1' failed: the receiving hosts have too little memory left",
            ],
            RestartReadiness.Of(site));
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
        Assert.Equal(bytes, GuestMemory.Of(DomainXml.Parse($"<domain><name>a</name><uuid>{Guid.AllBitsSet}</uuid>{element}</domain>")));

    static HostStanding Silent(int id) => new(id, $"h{id}", "", Presence.Silent) { IsSeen = true };

    static HostStanding Receiver(int id, int freeGiB) =>
        new(id, $"h{id}", "", Presence.Renewing) { Room = new(freeGiB * GiB), CanBeCutOff = true };

    static OpenRun Run(string name, int gib) =>
        new(Guid.Empty, name, Guid.Empty, "h1") { IsMarked = true, MemoryBytes = gib * GiB, Writers = ["h1"] };

    static RestartSite Site(HostStanding[] hosts, params OpenRun[] runs) => new(hosts, runs, Now, TimeSpan.FromHours(1));
}
