using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.Tests;

/// <summary>R33, at T = 10 s. The clock moves only while a join waits.</summary>
public sealed class RestartTests
{
    [Theory]
    [InlineData(60, 1, true, true)]
    [InlineData(60, 30, true, true)]
    [InlineData(60, 31, true, false)] // a clone may have finished watching
    [InlineData(10, 11, true, false)] // the renewal may have landed after a rival's last read
    [InlineData(0, 0, true, false)]
    [InlineData(60, -5, true, false)] // not this boot's clock
    [InlineData(60, 1, false, false)]
    public async Task A_restart_skips_the_wait_only_while_no_rival_can_have_begun(int watchdog, int age, bool isSameBoot, bool skips)
    {
        var pool = await HeldAsync(age);
        var keeper = Keeper(pool, watchdog, isSameBoot);
        var began = pool.Clock.Now;
        Assert.Equal(new JoinOutcome.Joined(8), await keeper.JoinAsync(TestContext.Current.CancellationToken));
        Assert.Equal(skips, pool.Clock.Now - began < keeper.Timing.JoinFree);
    }

    /// <summary>R23: a node looks for strangers before it campaigns, which is before its first renewal.</summary>
    [Fact]
    public async Task Other_hosts_are_known_as_soon_as_the_host_id_is_held()
    {
        var pool = await HeldAsync(age: 1);
        pool.Edit(LeaderKind.HostId, 1499 * 512, record => record with { OwnerId = 1500, OwnerGeneration = 1, Timestamp = 5 });
        var keeper = Keeper(pool, 60, isSameBoot: true);
        await keeper.JoinAsync(TestContext.Current.CancellationToken);
        Assert.Equal([(1, HostState.Live), (1500, HostState.Unknown)], keeper.Hosts.Snapshot().Select(host => (host.Id, host.State)));
    }

    private static async Task<Pool> HeldAsync(int age)
    {
        var pool = await Pool.FreshAsync();
        pool.Edit(LeaderKind.HostId, 0, record => record with
        {
            OwnerId = 1, OwnerGeneration = 7, Resource = LeaseName.Of("machine-1"), IoTimeoutField = 10,
            Timestamp = (ulong)(pool.Clock.Now.TotalSeconds - age),
        });
        return pool;
    }

    private static LeaseKeeper Keeper(Pool pool, int watchdog, bool isSameBoot) => new(
        pool.Area, LeaseGeometry.For(512, Pool.MiB), "LS", 1, "machine-1", new(TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(watchdog)),
        pool.Clock, new Pool.First(), (_, _) => null)
    {
        IsOwnGeneration = _ => isSameBoot,
    };
}
