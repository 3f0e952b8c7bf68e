using OvirtSpm.Contracts;
using OvirtSpm.Leases;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Domain;

public sealed class DomainUseTests
{
    [Fact]
    public async Task A_domain_is_not_removed_under_a_node_that_restarts_during_the_wait()
    {
        var (lun, clock) = (await TestDomain.LunAsync(), new ManualClock());
        var domain = await PoolDomain.OpenAsync(lun);
        void Join(ulong generation)
        {
            var (sector, free) = (new byte[512], LockspaceFormat.Fresh(domain.Geometry, LeaseName.Of(domain.Lockspace), 1));
            (free with { OwnerId = 1, OwnerGeneration = generation, Timestamp = 7, Resource = LeaseName.Of("h1") }).Format(sector);
            lun.Poke(domain.IdsOffset, sector);
        }
        Join(1);
        var removal = new DomainRemoval(lun, clock).RemoveAsync(yes: true, wait: true, CancellationToken.None);
        Join(2);
        clock.Pass(TimeSpan.FromSeconds(1));

        Assert.Contains("joined the pool", (await Assert.ThrowsAsync<Refusal>(() => removal.WaitAsync(Hang.Limit))).Message);
        Assert.Equal(0, lun.Writes);
    }
}
