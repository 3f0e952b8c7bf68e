using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Block.Activation;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

public sealed class UnstampedWritersTests
{
    [Fact]
    public async Task G8_a_join_or_an_activation_without_a_node_voids_the_proof()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var volume = await term.CreateAsync();
        var alone = await UnstampedWriters.DescribeAsync(term.Term.Domain);
        var host = await TestHost.JoinAsync(term.Lun, 2);
        Assert.NotEqual(alone, await UnstampedWriters.DescribeAsync(host.Domain));

        var member = new MemberRecord(host.Domain.Superblock.Pool, 2, host.Membership.Generation, 0, Guid.Empty, new('0', 64), "", 0);
        Assert.True(await NoticesActivationAsync(member with { Generation = member.Generation - 1 }));
        Assert.False(await NoticesActivationAsync(member));

        async Task<bool> NoticesActivationAsync(MemberRecord record)
        {
            await new MemberRecordStore(host.Domain).PublishAsync(2, sequence => record with { Sequence = sequence });
            var before = await UnstampedWriters.DescribeAsync(host.Domain);
            await host.Activator.ActivateAsync($"{volume}", readOnly: false);
            await host.Activator.DeactivateAsync(volume);
            return before != await UnstampedWriters.DescribeAsync(host.Domain);
        }
    }
}
