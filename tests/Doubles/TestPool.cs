using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Tests.Doubles;

/// <summary>The SPM of an empty domain in memory, for tests of whole requests.</summary>
static class TestPool
{
    public const string Request = "7.eeeeeeee000000000000000000000001.1";

    public static async Task<(BlockStoragePool Pool, TestTerm Term, MarkingImager Imager)> LeadAsync(MemoryLun? lun = null) =>
        Serve(await TestDomain.LeadAsync(lun ?? await TestDomain.LunAsync()));

    public static (BlockStoragePool Pool, TestTerm Term, MarkingImager Imager) Serve(TestTerm term)
    {
        var identity = new HostIdentity(1, "h", "/s", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://h", "test");
        var timing = new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero);
        var member = new Membership(term.Domain, identity, timing, TimeProvider.System, new TestChoice());
        var imager = new MarkingImager(term.Lun);
        var pool = new BlockStoragePool(
            term.Term, term.Maps, member, imager, new TestChoice(8 + term.Term.Fence.Epoch), TimeProvider.System, new PoolCounters(),
            new ListLogger());
        return (pool, term, imager);
    }
}
