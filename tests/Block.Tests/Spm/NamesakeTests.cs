using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// Two volumes of one name are made, as oVirt does, and said.
public sealed class NamesakeTests
{
    [Fact]
    public async Task Whoever_gives_a_volume_the_name_of_another_one_learns_of_that()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var identity = new HostIdentity(1, "h", "/s", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://h", "test");
        var member = new Membership(term.Domain, identity, new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero), TimeProvider.System, new TestChoice());
        var pool = new BlockStoragePool(term.Term, term.Maps, member, new MarkingImager(term.Lun), new TestChoice(9), TimeProvider.System, new PoolCounters(), new ListLogger());
        var (first, second) = (await pool.AskAsync(Named("db")), await pool.AskAsync(Named("db")));
        Assert.Null(first.Namesakes);
        Assert.Equal([first.Volume], second.Namesakes!);
        Assert.Null((await pool.AskAsync(new VolumeChange.Describe("shop") { Volume = second.Volume })).Namesakes);
        Assert.Equal([first.Volume], (await pool.AskAsync(new VolumeChange.Describe("db") { Volume = second.Volume })).Namesakes!);
        Assert.Null((await pool.AskAsync(new GetVolumeRequest(second.Volume))).Namesakes);
    }

    static CreateVolumeRequest Named(string alias) => new($"{Guid.NewGuid()}", null, 1L << 30, "cow", alias, NoZero: true);
}
