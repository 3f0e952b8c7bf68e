using System.Globalization;
using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>What a guest opens with <c>--activation auto</c>, beside the map that lvm2 would make and the same sectors of the bare LUN.</summary>
/// <remarks>The speed is printed and not judged. That the LUN gets no byte more than the guest sent, is.</remarks>
[Trait("suite", "lab-block")]
public class MappedSpeedTests(ITestOutputHelper output)
{
    [Fact(Explicit = true)]
    public async Task A_mapped_volume_beside_the_emulators_own_disk()
    {
        await using var run = LabRun.Create();
        var turns = await CompileAsync(run);
        await CompareAsync(await run.BootAsync(1, run.CreateLun("lun", 24L << 30)), "/dev/sda", turns, hasOtherReaders: false);
    }

    [Fact(Explicit = true)]
    public async Task A_mapped_volume_beside_a_LUN_over_iSCSI()
    {
        LabIscsi.SkipUnlessThere();
        await using var run = LabRun.Create();
        var turns = await CompileAsync(run);
        var hosts = await Task.WhenAll(run.BootAsync(1, run.CreateLun("lun", 24L << 30)), run.BootAsync(2));
        var iscsi = new LabIscsi(hosts[0]);
        await iscsi.ExportAsync("/dev/sda");
        await iscsi.LogInAsync(hosts[1], noPathRetry: 16);
        await CompareAsync(hosts[1], $"/dev/mapper/{LabIscsi.Wwid}", turns, hasOtherReaders: true);
    }

    private static async Task<string> CompileAsync(LabRun run)
    {
        Assert.SkipUnless(File.Exists("/usr/bin/gcc"), "gcc: it compiles the program that makes the load; install the packages gcc and libc6-dev");
        await File.WriteAllBytesAsync(run.At("turns.c"), LabKernel.Resource("turns.c"));
        var compiled = await run.Children.RunAsync("gcc", ["-O2", "-o", run.At("turns"), run.At("turns.c")], LabWait.Patience, TestContext.Current.CancellationToken);
        Assert.True(compiled.ExitCode == 0, compiled.Errors);
        return run.At("turns");
    }

    /// <param name="hasOtherReaders">udev and multipathd run there, so only writes can be counted.</param>
    private async Task CompareAsync(LabHost host, string lun, string turns, bool hasOtherReaders)
    {
        var (own, guests) = await MapAsync(host, lun);
        var start = 512 * long.Parse((await host.DoAsync($"dmsetup table {own}")).Split(' ')[4]);
        File.Copy(turns, $"{host.Share}/turns");
        await host.DoAsync($"dd if=/dev/zero of={guests} bs=1M count=64 oflag=direct 2>&1; for disk in /sys/block/sd?; do echo 2 >$disk/queue/nomerges; done");
        foreach (var (way, blockBytes, atOnce) in new[] { ("read", 4096, 16), ("write", 4096, 16), ("read", 4096, 1), ("write", 4096, 1), ("read", 1 << 20, 4), ("write", 1 << 20, 4) })
        {
            async Task<long> DiskBytesAsync(int column) =>
                512 * long.Parse(await host.DoAsync($"cat /sys/block/sd?/stat | awk '{{ sum += ${column} }} END {{ printf \"%.0f\", sum }}'"));
            var (read, written) = (await DiskBytesAsync(3), await DiskBytesAsync(7));
            var said = await host.DoAsync($"{host.Share}/turns {way} {blockBytes} {atOnce} 15 {lun} {start} {own} 0 {guests} 0");
            double[] figures = [.. said.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => double.Parse(line, CultureInfo.InvariantCulture))];
            var (bare, asLvm, ours, sentBytes) = (figures[0], figures[1], figures[2], (long)figures[3]);
            Assert.Equal(way == "write" ? sentBytes : 0, await DiskBytesAsync(7) - written);
            if (!hasOtherReaders)
            {
                Assert.Equal(way == "read" ? sentBytes : 0, await DiskBytesAsync(3) - read);
            }
            output.WriteLine($"figure: {lun}, {way} of {blockBytes >> 10} KiB, {atOnce} at once: {bare:0} a second bare; lvm2's map {100 * asLvm / bare:0} %, a guest's {100 * ours / bare:0} %");
        }
    }

    /// <returns>The volume's own map, and the guest's above it.</returns>
    private static async Task<(string Own, string Guests)> MapAsync(LabHost host, string lun)
    {
        await host.DoAsync($"{LabNode.Program} domain create --lun {lun} --io-timeout 5 --watchdog-timeout 0 --extent-size 8M");
        var node = new LabNode(host, lun);
        await node.StartAsync("--activation auto");
        await LabWait.UntilAsync(LabWait.Patience, () => $"the node leads: {node.Log}", async () => await node.StatusAsync() is { Role: "leading" });
        var volume = $"{Guid.NewGuid()}";
        await node.DoAsync("POST", "/v1/volumes", JsonSerializer.Serialize(new CreateVolumeRequest(volume, null, 1L << 30, "cow", null, false), JsonSerializerOptions.Web));
        var (guests, own) = ((await node.ActivateAsync(volume))["filename"], await LabPool.DeviceAsync(node, volume));
        Assert.EndsWith("-spm", guests);
        // Guests need no node.
        await node.SignalAsync("KILL");
        await LabWait.UntilAsync(LabWait.Patience, () => "the node is gone", () => Task.FromResult(node.HasEnded));
        return (own, guests!);
    }
}
