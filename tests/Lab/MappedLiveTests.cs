using OvirtSpm.Contracts;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Work on a running guest whose volumes a real device-mapper maps.</summary>
[Trait("suite", "lab-block")]
public class MappedLiveTests
{
    [Theory(Explicit = true)]
    [InlineData("auto")]
    public async Task Maps_turn_and_grow_below_a_guest_through_snapshots_merges_and_a_resize(string activation)
    {
        const int All = 8 * LabMachine.Round;
        await using var pool = await LabPool.CreateAsync(1, activation: activation);
        var node = await pool.LeaderAsync();
        var machine = await LabMachine.CreateAsync(pool, node, All);
        var (top, path) = (machine.Volume, (await node.StatusAsync())!.Active[0].Socket);
        await machine.ContinueAsync();
        await machine.WroteAsync(5);

        await pool.ExtendAsync(node, top, 768);
        await RunAsync(new GuestWork.Snapshot("a"));
        // R51: the kernel maps no more than the snapshot has kept.
        Assert.InRange(long.Parse(await node.Host.DoAsync($"blockdev --getsize64 {path}")), 1, 384L << 20);
        Assert.Equal("1", (await node.Host.DoAsync($"blockdev --getro {path}")).Trim());
        await RunAsync(new GuestWork.Resize(8L << 30));
        await RunAsync(new GuestWork.Snapshot("b"));
        await node.SignalAsync("KILL");
        await LabWait.UntilAsync(LabWait.Patience, () => "the node has ended", () => Task.FromResult(node.HasEnded));
        node = await pool.LeaderAsync(await pool.RestartAsync(node));
        await RunAsync(new GuestWork.Merge("a"));
        await RunAsync(new GuestWork.Merge("b"));

        var left = Assert.Single((await node.StatusAsync())!.Active);
        Assert.Equal((machine.Volume, path, false), (left.Volume, left.Socket, left.ReadOnly));
        Assert.InRange(left.MaximumBytes, 8L << 30, 9L << 30);
        await machine.EndAsync(pool, All);
        Assert.Contains("No devices found", await node.Host.DoAsync("dmsetup ls"));

        async Task RunAsync(GuestWork work)
        {
            var result = await node.WorkAsync(work with { Disks = [top] });
            top = work is GuestWork.Snapshot ? result.Volume : top;
        }
    }
}
