using OvirtSpm.Contracts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Leases;
using static OvirtSpm.Simulation.Pool.FailoverScenario;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R41 in a pool of version 1. All hosts run the present code, and differ in the release that they record.</summary>
public sealed class PoolVersionTests
{
    private static readonly TimeSpan Minutes = Seconds(300);

    private readonly PoolWorld world = new(Quick, seed: 4);

    public PoolVersionTests()
    {
        var sector = new byte[world.Disk.SectorSize];
        (world.Domain.Superblock with { Version = 1 }).Format(sector);
        world.Disk.Bytes.Write(world.Places.Spm + SpmLayout.SuperblockOffsetBytes, sector);
        world.Disk.Bytes.Write(world.Places.Spm + SpmLayout.SuperblockCopyOffsetBytes, sector);
        Array.ForEach(world.Hosts, host => (host.Release, host.HasMainRisen) = ("1.5.0", false));
    }

    private PoolHost Last => world.Hosts[^1];

    private (int First, int Copy) Stored => (VersionAt(SpmLayout.SuperblockOffsetBytes), VersionAt(SpmLayout.SuperblockCopyOffsetBytes));

    [Fact]
    public void R41_the_version_rises_with_the_last_upgrade_and_running_nodes_notice_it()
    {
        LeaveStoppedMember("1.4.0");
        Restart(world.Hosts[0], "1.6.0");
        world.RunUntil(_ => HasJoined(world.Hosts[0]), Seconds(25), "the join beside the previous release");
        world.RunFor(Minutes);
        Assert.Equal((1, 1), Stored);

        Last.Release = "1.6.0";
        Last.Start();
        world.RunFor(Minutes);
        Assert.Equal((1, 1), Stored);
        UpgradeAll();

        world.RunUntil(w => w.Hosts.All(host => HasJoined(host) && host.Node!.Membership.Version.Current == 3), Minutes, "the rise");
        Assert.Equal((3, 3), Stored);
    }

    [Theory]
    [InlineData("1.5.0")]
    [InlineData("1.2.0")]
    public void R41_a_stopped_member_only_holds_the_version_back_until_it_is_forgotten(string release)
    {
        LeaveStoppedMember(release);
        foreach (var host in world.Hosts[..^1])
        {
            Restart(host, "1.6.0");
            world.RunUntil(_ => HasJoined(host), Seconds(25), "the join beside a stopped member");
        }

        world.RunFor(Minutes);
        Assert.Equal((1, 1), Stored);
        Assert.Null(Ask(world, new ForgetHostRequest($"{Last.Id}")));
        world.RunUntil(_ => Stored == (3, 3), Seconds(15), "the rise");
    }

    [Theory]
    [InlineData("1.4.0")]
    [InlineData("unknown")]
    public void R41_a_node_waits_without_its_host_id_while_an_older_node_runs(string release)
    {
        Settle();
        Restart(Last, release);
        Settle();
        var first = world.Hosts[0];
        Restart(first, "1.6.0");

        world.RunFor(Minutes);
        Assert.Equal(0ul, first.Node!.Membership.Generation);
        Assert.Contains($"'host{Last.Id}' runs {release}", first.Node.Gate.Problem);

        Restart(Last, "1.5.0");
        world.RunUntil(_ => HasJoined(first), Seconds(25), "the join after the old node's upgrade");
        Assert.Null(first.Node.Gate.Problem);
    }

    [Fact]
    public void R41_an_older_node_that_was_killed_delays_a_start_by_one_renewal()
    {
        Settle();
        Restart(Last, "1.4.0");
        Settle();
        Last.Reset();
        Restart(world.Hosts[0], "1.6.0");

        var limit = LeaseTiming.CloneWatchTime(world.Timing.IoTimeout) + world.Timing.JoinFree + Seconds(5);
        world.RunUntil(_ => HasJoined(world.Hosts[0]), limit, "the join beside a dead old node");
    }

    [Fact]
    public void R41_a_node_leaves_again_if_an_older_one_has_joined_at_the_same_time()
    {
        Settle();
        var first = world.Hosts[0];
        StopForGood(first);
        Restart(Last, "1.4.0");
        world.RunFor(Seconds(3));
        first.Release = "1.6.0";
        first.Start();

        world.RunFor(Minutes);

        Assert.NotEqual(0ul, first.Node!.Membership.Generation);
        Assert.False(HasJoined(first));
        Assert.NotNull(first.Node.Gate.Problem);
    }

    [Fact]
    public void R41_a_further_domain_rises_only_after_the_main_one()
    {
        Settle();
        UpgradeAll();
        Settle();
        world.RunFor(Minutes);
        Assert.Equal((1, 1), Stored);

        Array.ForEach(world.Hosts, host => host.HasMainRisen = true);
        world.RunUntil(_ => Stored == (3, 3), Seconds(15), "the rise");
    }

    private static bool HasJoined(PoolHost host) => host.IsUp && host.Node is { SpmRole: not null, Membership.IsValid: true };

    private void Settle() => world.RunUntil(w => IsFull(w) && w.Hosts.All(HasJoined), Minutes, "a pool of all hosts");

    private void UpgradeAll() => Array.ForEach([.. world.Hosts.Where(host => host.Release != "1.6.0")], host => Restart(host, "1.6.0"));

    private void LeaveStoppedMember(string release)
    {
        Settle();
        Restart(Last, release);
        Settle();
        StopForGood(Last);
        Array.ForEach(world.Hosts, host => host.HasMainRisen = true);
    }

    /// <summary>The reset keeps the supervisor from starting the node again.</summary>
    private void StopForGood(PoolHost host)
    {
        host.Stop();
        world.RunUntil(_ => !host.IsUp, Seconds(30), "the node's exit");
        host.Start();
        host.Reset();
    }

    private void Restart(PoolHost host, string release)
    {
        StopForGood(host);
        host.Release = release;
        host.Start();
    }

    private int VersionAt(long offset)
    {
        var sector = new byte[world.Disk.SectorSize];
        world.Disk.Bytes.Read(world.Places.Spm + offset, sector);
        Superblock.TryParse(sector, null, out var superblock);
        return superblock!.Version;
    }
}
