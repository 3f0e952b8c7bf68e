using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Qemu;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>A real QEMU that runs <see cref="VerifyingGuest"/>, through all of its lives.</summary>
sealed class LiveMachine(NodeCluster cluster, params string[] disks) : IDisposable
{
    int lives;

    public string[] Disks => disks;

    public DiskTuning Tuning { get; set; } = new("");

    /// <summary>A SCSI disk announces its new size by failing one request, which the guest repeats.</summary>
    public bool MayFailOnce { get; set; }

    public ChildProcess Process { get; private set; } = null!;

    public QmpRelay Relay { get; private set; } = null!;

    public string Qmp => cluster.Run.At("vm.qmp");

    public string Serial => cluster.Run.At("serial");

    /// <summary>Acknowledged, in all lives.</summary>
    public int Writes
    {
        get
        {
            var said = File.Exists(Serial) ? BootSectorGuest.Said(Serial) : "";
            if (MayFailOnce && said.IndexOf('!') is >= 0 and var failed)
            {
                said = said.Remove(failed, 1);
            }
            Assert.False(said.AsSpan().ContainsAnyExcept('.'), $"the guest said '{said.Trim('.').FirstOrDefault()}' after {said.AsSpan().IndexOfAnyExcept('.')} writes");
            return said.Length;
        }
    }

    public async Task StartAsync(TestNode node, string? agent = null)
    {
        List<ActivateVolumeReply> active = [];
        foreach (var disk in disks)
        {
            active.Add(await node.Client.ActivateAsync(disk, readOnly: false));
        }
        Relay = new QmpRelay(Qmp, await BootAsync(active));
        await node.Client.WatchGuestAsync(new WatchGuestRequest(Qmp, "vm", Agent: agent));
        await WritesOnAsync();
    }

    /// <returns>A QMP socket of this life.</returns>
    public async Task<string> BootAsync(IEnumerable<ActivateVolumeReply> active, params string[] more)
    {
        var (boot, qmp) = (cluster.Run.At($"boot{++lives}"), cluster.Run.At($"life{lives}"));
        await File.WriteAllBytesAsync(boot, VerifyingGuest.BootDisk(Writes, disks.Length));
        Process = await cluster.Children.StartAsync("qemu", "qemu-system-x86_64",
        [
            "-nodefaults", "-display", "none", "-m", "32", "-chardev", $"file,id=said,path={Serial},append=on", "-serial", "chardev:said",
            "-qmp", $"unix:{qmp},server=on,wait=off", "-qmp", $"unix:{qmp}.own,server=on,wait=off",
            "-blockdev", $"driver=file,node-name=boot,filename={boot},read-only=on", "-device", "virtio-blk-pci,drive=boot,bootindex=0",
            .. active.SelectMany((disk, number) => Tuning.Arguments(disk.Disk!.Qemu, number)), .. more,
        ]);
        await LivePool.WaitAsync("QEMU starts", () => File.Exists(qmp + ".own"));
        return qmp;
    }

    /// <summary>As another program would.</summary>
    /// <param name="livesAgo">Of a former QEMU that still runs.</param>
    public async Task<JsonElement> AskAsync(string command, object? arguments = null, int livesAgo = 0)
    {
        var stream = await new QemuMonitorSocket(cluster.Run.At($"life{lives - livesAgo}.own")).ConnectAsync(default);
        await using var session = await QmpSession.OpenAsync(stream, QmpLimits.Default, TimeProvider.System, default);
        return await new GuestOrders(session).RunAsync(command, arguments);
    }

    /// <summary>Runs a qemu-io command on the first disk.</summary>
    public Task IoAsync(string command) =>
        AskAsync("human-monitor-command", new { CommandLine = $"qemu-io -d {Tuning.FirstDevice} \"{command}\"" });

    public Task WritesOnAsync(int more = 10)
    {
        var wanted = Writes + more;
        return LivePool.WaitAsync("the guest writes on", () => Writes >= wanted);
    }

    /// <summary>Writes zeros as data behind what the guest uses of its first disk: more than a new volume has, so that it grows.</summary>
    public async Task FillAsync(int fromMebibytes = 80, int livesAgo = 0)
    {
        await AskAsync(
            "human-monitor-command", new { CommandLine = $"qemu-io -d {Tuning.FirstDevice} \"write -q -P 0 {fromMebibytes}M 136M\"" },
            livesAgo);
        await WritesOnAsync();
    }

    public async Task KillAsync()
    {
        Process.Kill();
        Dispose();
        await Process.WaitForExitAsync(default);
    }

    public async Task QuitAsync()
    {
        Dispose();
        Assert.True(await Process.EndAsync(Hang.Limit));
    }

    public void Dispose() => Relay?.Dispose();
}
