using System.Net;
using OvirtSpm.Api.Client;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Roles;

public sealed class ReachabilityTests
{
    readonly ManualClock clock = new();
    readonly ListLogger log = new();

    [Fact]
    public async Task A_node_for_its_own_host_only_warns_as_long_as_another_machine_uses_the_pool()
    {
        var lun = await TestDomain.LunAsync();
        var own = await clock.JoinAsync(lun, 1, "one");
        _ = own.Keeper!.RunAsync(CancellationToken.None);
        var reach = new Reachability(own, new NodeAddress("http://127.0.0.1:7400", IPEndPoint.Parse("127.0.0.1:7400")), log);

        // A second node on this machine is reached.
        await clock.JoinAsync((MemoryLun)lun.OpenAgain(), 2, "beside");
        await clock.PassAsync(own, TimeSpan.FromSeconds(6));
        await reach.CheckAsync();
        Assert.Empty(log);

        var elsewhere = await clock.JoinAsync(
            await PoolDomain.OpenAsync(lun.OpenAgain()), new HostIdentity(3, "two", "/3", Guid.NewGuid(), Guid.NewGuid(), "http://192.0.2.2:7400", "test"));
        await clock.PassAsync(own, TimeSpan.FromSeconds(3));
        await reach.CheckAsync();
        await reach.CheckAsync();
        Assert.Contains("--listen ADDRESS:7400", reach.Problem, StringComparison.Ordinal);
        Assert.StartsWith("WARNING: 'two' (host id 3) is another machine", Assert.Single(log), StringComparison.Ordinal);

        await clock.DriveAsync(elsewhere.LeaveAsync());
        await clock.PassAsync(own, TimeSpan.FromSeconds(3));
        await reach.CheckAsync();
        Assert.Null(reach.Problem);
        Assert.Equal(2, log.Count);
    }
}
