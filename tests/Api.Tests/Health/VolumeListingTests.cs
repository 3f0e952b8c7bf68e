using OvirtSpm.Health;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests.Health;

public sealed class VolumeListingTests
{
    static readonly TimeSpan Slow = HostAnswer.Timeout * 2;

    readonly ManualClock clock = new();
    readonly TestPool pool;
    readonly VolumeListing listing;

    public VolumeListingTests()
    {
        pool = new TestPool(clock) { ListingTakes = Slow };
        listing = new VolumeListing(pool.SeenFrom(1), clock, TimeSpan.Zero);
    }

    [Fact]
    public async Task A_listing_that_outlasts_a_verdict_serves_the_next_ones_also_while_it_is_repeated()
    {
        await Assert.ThrowsAsync<TimeoutException>(ReadUntilTimeoutAsync);
        clock.Pass(HostAnswer.Timeout * 0.5);
        var second = listing.ReadAsync();
        clock.Pass(HostAnswer.Timeout * 0.5);
        var disks = await second;
        Assert.Same(disks, await listing.ReadAsync());
        Assert.Equal(1, pool.VolumeListings);

        clock.Pass(TimeSpan.FromHours(1));
        pool.ListingTakes = TimeSpan.FromDays(1);
        Assert.Same(disks, await ReadUntilTimeoutAsync());
        Assert.Equal(2, pool.VolumeListings);

        clock.Pass(Slow * 4);
        await Assert.ThrowsAsync<TimeoutException>(ReadUntilTimeoutAsync);
    }

    Task<DiskIndex> ReadUntilTimeoutAsync()
    {
        var reading = listing.ReadAsync();
        clock.Pass(HostAnswer.Timeout);
        return reading;
    }
}
