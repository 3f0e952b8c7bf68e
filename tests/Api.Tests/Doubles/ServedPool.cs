using OvirtSpm.Api.Client;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Api.Tests;

/// <summary>The one node of a pool in memory, SPM from the start, with its real tasks, transfers and API.</summary>
sealed class ServedPool : IAsyncDisposable
{
    readonly ServedNode served;

    ServedPool(TestTerm term, BlockStoragePool pool, ServedNode served, NodeTasks tasks, NodeTransfers transfers) =>
        (Term, Pool, this.served, Tasks, Transfers) = (term, pool, served, tasks, transfers);

    public TestTerm Term { get; }

    public BlockStoragePool Pool { get; }

    public NodeTasks Tasks { get; }

    public NodeTransfers Transfers { get; }

    public string Url => served.Url;

    public RequestIds Ids { get; } = new(7, Guid.NewGuid());

    public static async Task<ServedPool> StartAsync(TestTerm term, TimeProvider? clock = null, ApiServerOptions? options = null)
    {
        var identity = new HostIdentity(1, "spm", "/1", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "", "test");
        var member = new Membership(term.Domain, identity, new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero), TimeProvider.System, new TestChoice());
        var pool = new BlockStoragePool(term.Term, term.Maps, member, new MarkingImager(term.Lun), new TestChoice(9), TimeProvider.System, new PoolCounters(), new ListLogger());
        var tasks = new NodeTasks(() => pool, new RequestIds(1, Guid.NewGuid()), clock ?? TimeProvider.System);
        var transfers = new NodeTransfers(tasks, () => pool, clock ?? TimeProvider.System);
        var node = new ScriptedNode { Domain = $"{term.Domain.Uuid}", Tasks = tasks, Transfers = transfers, Known = [] };
        var served = await ServedNode.StartAsync(node, options);
        node.LeaderUrl = served.Url;
        return new ServedPool(term, pool, served, tasks, transfers);
    }

    public ValueTask DisposeAsync() => served.DisposeAsync();
}
