using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class ConfirmedDeadTests
{
    [Fact]
    public async Task A_host_that_died_before_it_wrote_its_member_record_blocks_nothing_once_it_is_confirmed_dead()
    {
        var (clock, lun) = (new ManualClock(), await TestDomain.LunAsync());
        var dead = await clock.JoinAsync(lun.OpenAgain(), 2, "dead");
        var domain = await PoolDomain.OpenAsync(lun);
        var records = new MemberRecordStore(domain);
        Task OfflineCommandAsync() => new HostUse(domain, domain.Uuid, clock).RefuseWhenUsedAsync("refused", wait: false, default);
        await Assert.ThrowsAsync<Refusal>(OfflineCommandAsync);

        await records.CloseAsync(2, dead.Generation, domain.Spm);

        await OfflineCommandAsync();
    }
}
