using OvirtSpm.Leases.HostId;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Leases.Resource;

namespace OvirtSpm.Leases.Tests;

public sealed class HangingVoteTests
{
    /// The wait for the write ends while the host id still holds, as it does when a renewal has moved the deadline meanwhile.
    [Fact]
    public async Task A_vote_is_not_written_again_while_its_last_write_can_still_land()
    {
        var pool = await Pool.FreshAsync(new ManualClock { Early = TimeSpan.FromHours(1) });
        var (keeper, lease) = pool.Host(1);
        Assert.IsType<JoinOutcome.Joined>(await keeper.JoinAsync(CancellationToken.None));
        var (vote, writes) = (Pool.MiB + LeaseGeometry.For(512, Pool.MiB).VoteOffset(1), 0);
        // The second write proposes this host as the owner, so a ballot that fails there would retract it with a third.
        pool.Area.Fault = (write, offset) =>
        {
            pool.Area.HangsAt = write && offset == vote && ++writes == 2 ? vote : null;
            return null;
        };

        Assert.IsNotType<AcquireOutcome.Acquired>(await lease.AcquireAsync(new(), CancellationToken.None));

        Assert.True(keeper.Deadline.Holds());
        Assert.Equal(2, writes);
    }
}
