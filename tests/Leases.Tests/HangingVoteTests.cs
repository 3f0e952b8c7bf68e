using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Leases.Tests;

public sealed class HangingVoteTests
{
    /// The wait for the write ends while the host id still holds, as it does when a renewal has moved the deadline meanwhile.
    [Fact]
    public async Task A_vote_is_not_written_again_while_its_first_write_can_still_land()
    {
        var pool = await Pool.FreshAsync(new ManualClock { Early = TimeSpan.FromHours(1) });
        var (keeper, lease) = pool.Host(1);
        Assert.IsType<JoinOutcome.Joined>(await keeper.JoinAsync(CancellationToken.None));
        pool.Area.HangsAt = Pool.MiB + LeaseGeometry.For(512, Pool.MiB).VoteOffset(1);

        Assert.IsNotType<AcquireOutcome.Acquired>(await lease.AcquireAsync(new(), CancellationToken.None));

        Assert.True(keeper.Deadline.Holds());
        Assert.Single(pool.Area.Log, io => io.Write && io.Offset == pool.Area.HangsAt);
    }
}
