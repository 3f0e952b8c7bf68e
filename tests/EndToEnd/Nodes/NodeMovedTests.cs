using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Lvm;
using OvirtSpm.EndToEnd.Nbd;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Somebody moves a special volume under running nodes, as pvmove does.</summary>
[Trait("suite", "cluster")]
public sealed partial class NodeMovedTests
{
    /// R23: they renewed on at the old place, which the next SPM gives to a guest.
    [Fact]
    public async Task Every_node_ends_when_the_host_ids_lie_elsewhere_and_its_next_life_finds_them()
    {
        DemoTools.Need("qemu-io");
        Assert.SkipWhen(LvmTool.Missing() is not null, LvmTool.Missing() ?? "");
        await using var cluster = await NodeCluster.CreateAsync();
        var nodes = await cluster.StartAsync(1, 2);
        var disk = await NodeCluster.CreateVolumeAsync(await NodeCluster.LeaderAsync(nodes), 256L << 20, "raw", noZero: true);
        var active = await nodes[1].Client.ActivateAsync($"{disk}", readOnly: false);
        using var guest = NbdTool.Start(
            "qemu-io", "--image-opts", $"driver=raw,file.driver=nbd,file.export={disk},file.server.type=unix,file.server.path={active.Socket},file.reconnect-delay=120");
        using var guestEnds = new CancellationTokenSource();
        var writing = WriteAsync(guest, guestEnds.Token);

        using (var lvm = LvmTool.Attach(cluster.File))
        {
            var backup = cluster.Run.At("backup");
            lvm.MustRun("vgcfgbackup", "-f", backup, cluster.Domain);
            var text = await File.ReadAllTextAsync(backup);
            var ids = Ids().Match(text);
            var (from, count, all) = (Number(ids, "start"), Number(ids, "count"), Number(Device().Match(text), "count"));
            Copy(cluster.File, Place(text, from), Place(text, all - count), count * ExtentBytes);
            await File.WriteAllTextAsync(backup, text.Remove(ids.Groups["start"].Index, ids.Groups["start"].Length).Insert(ids.Groups["start"].Index, $"{all - count}"));
            lvm.MustRun("vgcfgrestore", "-y", "--force", "-f", backup, cluster.Domain);
            foreach (var node in nodes)
            {
                await node.Process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Hang.Limit);
                await node.SaysAsync("the special volume 'ids' was moved");
                Assert.Equal(1, node.Process.ExitCode);
            }
        }

        // As different from their last life as two nodes that a person starts again.
        var again = await Task.WhenAll(nodes.Select(node => node.RestartAsync()));
        await NodeCluster.CreateVolumeAsync(await NodeCluster.LeaderAsync(again));
        // Its requests waited for the node; none of them failed.
        guestEnds.Cancel();
        var writes = await writing;
        var said = await NbdTool.EndAsync(guest);
        Assert.Equal(writes, said.Split("wrote 65536/65536").Length - 1);
        Assert.DoesNotContain("rror", said, StringComparison.Ordinal);
    }

    static async Task<int> WriteAsync(Process guest, CancellationToken ended)
    {
        var writes = 0;
        for (; !ended.IsCancellationRequested; writes++)
        {
            await guest.StandardInput.WriteLineAsync($"write -P {writes % 255} {writes % 1000 * 64}k 64k");
            await guest.StandardInput.FlushAsync(CancellationToken.None);
            await Task.Delay(20, CancellationToken.None);
        }
        return writes;
    }

    const long ExtentBytes = 128L << 20;

    static long Place(string text, long extent) => (Number(Device().Match(text), "first") * 512) + (extent * ExtentBytes);

    static long Number(Match match, string name) => long.Parse(match.Groups[name].Value, CultureInfo.InvariantCulture);

    static void Copy(string file, long from, long to, long length)
    {
        using var handle = File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var block = new byte[4 << 20];
        for (var done = 0L; done < length; done += block.Length)
        {
            RandomAccess.Read(handle, block, from + done);
            RandomAccess.Write(handle, block, to + done);
        }
    }

    [GeneratedRegex("""\bids \{.*?extent_count = (?<count>\d+).*?stripes = \[\s*"pv0", (?<start>\d+)""", RegexOptions.Singleline)]
    private static partial Regex Ids();

    [GeneratedRegex("""pe_start = (?<first>\d+)\s+pe_count = (?<count>\d+)""")]
    private static partial Regex Device();
}
