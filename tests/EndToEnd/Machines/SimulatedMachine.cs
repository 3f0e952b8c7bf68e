using System.Diagnostics;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>A machine as a node sees one: its own network, name, machine id, boot, /run, /var/lib, /etc and processes. Everything in it ends with it.</summary>
/// <remarks>Namespaces of its own, with one cable between two of them: nothing in it reaches this machine's network, and nobody reaches it.</remarks>
sealed class SimulatedMachine : IAsyncDisposable
{
    const string SetUp = """
        set -e
        mount --make-rprivate /
        mount -t tmpfs none /run
        mount -t tmpfs none /var/lib
        mkdir -p /var/lib/spm
        mkdir /run/etc /run/etc.work
        mount -t overlay none -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work /etc
        cat /proc/sys/kernel/random/uuid > /run/boot_id
        mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
        tr -d - < /run/boot_id > /run/machine-id
        [ ! -e /etc/machine-id ] || mount --bind /run/machine-id /etc/machine-id
        hostname "$1"
        ip link set lo up
        echo ready
        # The shell reaps orphans, which libvirt waits for.
        sleep infinity & wait
        """;

    readonly Process unshare;
    readonly string folder;
    readonly string init;
    readonly List<Process> nodes = [];

    SimulatedMachine(string name, string folder, Process unshare, string init) => (Name, this.folder, this.unshare, this.init) = (name, folder, unshare, init);

    public string Name { get; }

    /// <summary>The id of its first process, with which all others die.</summary>
    public string Init => init;

    /// <summary>What its nodes have said so far.</summary>
    public string Log => File.Exists(LogPath) ? File.ReadAllText(LogPath) : "";

    string LogPath => Path.Combine(folder, $"{Name}.log");

    /// <summary>Skips the test where such machines cannot be made.</summary>
    public static async Task<SimulatedMachine> StartAsync(string name, string folder)
    {
        foreach (var tool in new[] { "unshare", "nsenter", "ip", "mount", "hostname" })
        {
            Assert.SkipUnless(Cli.CliTool.Exists(tool), $"{tool}: simulated machines need it (Debian: util-linux, iproute2, mount, hostname)");
        }
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "simulated machines need root, for namespaces of their own");
        var start = Start("unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", SetUp, "bash", name);
        var said = await start.StandardOutput.ReadLineAsync();
        if (said != "ready")
        {
            var why = await start.StandardError.ReadToEndAsync();
            start.Kill(entireProcessTree: true);
            start.Dispose();
            Assert.Skip($"simulated machines cannot be made here: {why.Trim()}");
        }
        var child = await File.ReadAllTextAsync($"/proc/{start.Id}/task/{start.Id}/children");
        return new SimulatedMachine(name, folder, start, child.Trim());
    }

    /// <summary>A cable between two of them.</summary>
    public static async Task ConnectAsync(SimulatedMachine one, string oneAddress, SimulatedMachine other, string otherAddress)
    {
        await Cli.CliTool.RunAsync("nsenter", "-t", one.init, "-n", "ip", "link", "add", "eth0", "type", "veth", "peer", "name", "eth0", "netns", other.init);
        foreach (var (machine, address) in new[] { (one, oneAddress), (other, otherAddress) })
        {
            await Cli.CliTool.RunAsync("nsenter", "-t", machine.init, "-n", "ip", "address", "add", $"{address}/24", "dev", "eth0");
            await Cli.CliTool.RunAsync("nsenter", "-t", machine.init, "-n", "ip", "link", "set", "eth0", "up");
        }
    }

    /// <summary>Cables from several of them to one more, which passes on what arrives.</summary>
    public static async Task ConnectAsync(SimulatedMachine switching, params (SimulatedMachine Machine, string Address)[] machines)
    {
        await switching.LinkAsync("link", "add", "br0", "type", "bridge");
        await switching.LinkAsync("link", "set", "br0", "up");
        for (var port = 0; port < machines.Length; port++)
        {
            var (machine, address) = machines[port];
            await machine.LinkAsync("link", "add", "eth0", "type", "veth", "peer", "name", $"port{port}", "netns", switching.init);
            await switching.LinkAsync("link", "set", $"port{port}", "master", "br0", "up");
            await machine.LinkAsync("address", "add", $"{address}/24", "dev", "eth0");
            await machine.LinkAsync("link", "set", "eth0", "up");
        }
    }

    /// <summary>On a switch: separates the machines at these ports from all others. No ports undo the split.</summary>
    public async Task SplitAsync(params IEnumerable<int> ports) => (await TypeAsync($$"""
        [ -n "$(ip -o link show type bridge | grep island)" ] || ip link add island up type bridge
        {
            ip -o link show master island | sed -E 's/^[0-9]+: (port[0-9]+).*/link set \1 master br0/'
            for port in {{string.Join(' ', ports)}}; do echo "link set port$port master island"; done
        } | ip -batch -
        """)).Succeeded();

    /// <summary>Pulls its cable, or puts it back.</summary>
    public Task PlugAsync(bool isIn) => LinkAsync("link", "set", "eth0", isIn ? "up" : "down");

    Task LinkAsync(params string[] arguments) => Cli.CliTool.RunAsync("nsenter", ["-t", init, "-n", "ip", .. arguments]);

    /// <summary>Runs what a person types there.</summary>
    public async Task<Cli.CliResult> TypeAsync(string line)
    {
        var watch = Stopwatch.StartNew();
        using var process = Start("nsenter", Inside(line));
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return new Cli.CliResult($"{Name}$ {line}", process.ExitCode, output, await error, watch.Elapsed);
    }

    /// <summary>Starts a node there; returns when it holds its host id.</summary>
    public async Task StartNodeAsync(string line)
    {
        nodes.Add(Start("nsenter", Inside($"{line} > '{LogPath}' 2>&1")));
        await SaysAsync("held, generation");
    }

    /// <summary>Starts a node there without waiting for it, and keeps the log of earlier ones.</summary>
    public void Launch(string line) => nodes.Add(Start("nsenter", Inside($"{line} >> '{LogPath}' 2>&1")));

    public Task SaysAsync(string words) => NodeCluster.WaitAsync(
        $"'{words}' in the log of {Name}", () => Task.FromResult(Log.Contains(words, StringComparison.Ordinal)));

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"--- {Name}\n{Log}");
        }
        // Its first process ends with it, and with that one all others.
        unshare.Kill();
        await unshare.WaitForExitAsync();
        foreach (var node in nodes)
        {
            await node.WaitForExitAsync();
            node.Dispose();
        }
        unshare.Dispose();
    }

    string[] Inside(string line) => ["-t", init, "-n", "-m", "-u", "-p", "bash", "-c", line];

    static Process Start(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        var commands = Path.GetDirectoryName(CliSpm.Native ?? CliSpm.Program);
        start.Environment["PATH"] = $"{commands}:{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin";
        start.Environment.Remove("SPM_URL");
        // A proxy that is for the outside world, and is not there: whatever went through it would fail.
        start.Environment["http_proxy"] = "http://127.0.0.1:9";
        start.Environment.Remove("no_proxy");
        start.Environment.Remove("NO_PROXY");
        return Process.Start(start)!;
    }
}
