using OvirtSpm.EndToEnd.Qemu;

namespace OvirtSpm.EndToEnd.Guest;

/// <summary>Another program (virsh blockpull) lets a watched QEMU write a layer's content into the one above.</summary>
[Trait("suite", "guests")]
public sealed class StreamJobTests : IDisposable
{
    private const long MiB = 1 << 20;

    private readonly QemuFolder folder = new();

    public void Dispose() => folder.Dispose();

    /// QEMU 7.2 ends with a segmentation fault when it is asked for its nodes between the end of the job and its dismissal.
    [Fact]
    public async Task QEMU_survives_the_watch_while_a_finished_stream_job_is_not_dismissed()
    {
        var (below, above) = (folder["v.img"], folder["top.img"]);
        foreach (var image in (string[])[below, above])
            await QemuTool.RunAsync(QemuTool.Need("qemu-img", "qemu-utils"), "create", "-q", "-f", "qcow2", image, "16M");
        await using var disk = new QemuNbdDisk(folder["v.sock"], below, 2 * MiB, 32 * MiB);
        await using var qemu = await QemuProcess.StartAsync(folder, "-machine", "none",
            "-blockdev", disk.Blockdev("p"), "-blockdev", """{"driver":"qcow2","node-name":"f","file":"p"}""");
        await using var run = new QemuWatchRun(qemu.WatchTransport, disk, chunkBytes: MiB);
        await run.UntilQuietAsync();

        await qemu.ExecuteAsync("blockdev-add", $$"""{"driver":"qcow2","node-name":"top","file":{"driver":"file","filename":"{{above}}"},"backing":null}""");
        await qemu.ExecuteAsync("blockdev-snapshot", """{"node":"f","overlay":"top"}""");
        await qemu.ExecuteAsync("block-stream", """{"job-id":"pull","device":"top","auto-dismiss":false}""");
        while (await qemu.Control.Events.ReadAsync() is not { Name: "JOB_STATUS_CHANGE" } happened || happened.Data.GetProperty("status").GetString() != "concluded")
        {
        }
        var look = await qemu.PollAsync();
        Assert.Equal("running", look.RunStatus);
        Assert.Empty(look.Nodes); // no device has one

        await qemu.ExecuteAsync("job-dismiss", """{"id":"pull"}""");
        Assert.Contains("p", (await qemu.PollAsync()).Nodes);
        Assert.Equal((true, 1L), (run.Watch.State.Connected, run.Watch.State.Sessions));
    }
}
