using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Node.Roles;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm.Terms;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Roles;

/// R32: an SPM that renews its lease while no other host reaches it.
public sealed class IsolatedSpmTests : IAsyncDisposable
{
    readonly ManualClock clock = new();
    readonly CancellationTokenSource stop = new();
    readonly ListLogger log = new();
    readonly Sight network = new();
    Membership member = null!;
    SpmRole role = null!;
    Task running = Task.CompletedTask;

    /// Here nobody else is there to take it: after the others had their chance the pool has its SPM again, and keeps it.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Leaves_the_lease_to_others_for_a_while_and_takes_it_again_when_nobody_does(bool maintenance)
    {
        await LeadAsync();
        if (maintenance)
        {
            await UntilAsync(member.SetPreferencesAsync(new HostPreferences(0, Maintenance: true)));
        }
        var epoch = role.Term!.Fence.Epoch;
        network.Now = new NetworkView(Others: 2, Reached: 0, MostReachedElsewhere: 1) { ProbedAt = TimeSpan.MaxValue };
        await UntilAsync(() => role.Term is null);
        await UntilAsync(role.NextPoll);
        Assert.True((await member.SpmLease!.PeekAsync()).IsFree);
        Assert.Contains("no longer SPM: this host reaches 0 of 2 other hosts over the network, and another host reaches 1", log);
        Assert.Contains(role.Warnings.Select(one => one.Text),
            problem => problem.Contains("Check this host's network", StringComparison.Ordinal));
        var freeSince = clock.GetElapsedTime(0);
        await UntilAsync(() => role.Term is not null);
        Assert.InRange(clock.GetElapsedTime(0) - freeSince, ElectionDelay.SickWait - TimeSpan.FromSeconds(1), ElectionDelay.SickWait + TimeSpan.FromSeconds(5));
        Assert.Equal(epoch + 1, role.Term!.Fence.Epoch);
        var until = clock.GetElapsedTime(0) + TimeSpan.FromSeconds(10);
        await UntilAsync(() => clock.GetElapsedTime(0) > until);
        Assert.Equal(epoch + 1, role.Term?.Fence.Epoch);
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await UntilAsync(running);
        stop.Dispose();
    }

    async Task LeadAsync()
    {
        var lun = await TestDomain.LunAsync();
        member = new(
            await PoolDomain.OpenAsync(lun), new(1, "host1", "/state/1", TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, "http://127.0.0.1:1", "test"),
            new LeaseTiming(TimeSpan.FromSeconds(1), TimeSpan.Zero), clock, new TestChoice());
        await UntilAsync(member.JoinAsync(CancellationToken.None));
        role = new SpmRole(new VolumeGroupTakeover(await PoolDomain.OpenAsync(lun), clock, member.Identity.Name, new PoolCounters()), member, clock, log) { Network = network };
        running = Task.WhenAll(role.RunAsync(member.Keeper!.RunAsync(CancellationToken.None), stop.Token));
        await UntilAsync(() => role.Term is not null);
    }

    Task UntilAsync(Task task) => UntilAsync(() => task.IsCompleted);

    /// <summary>Lets time pass until it is so. In steps so small that whatever is due in one gets to its end before a lease runs out.</summary>
    Task UntilAsync(Func<bool> holds) => AsyncWait.UntilAsync(() =>
    {
        clock.Pass(TimeSpan.FromMilliseconds(20));
        return holds();
    });

    sealed class Sight : INetworkView
    {
        public NetworkView? Now { get; set; }
    }
}
