using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.EndToEnd.Qemu;
using OvirtSpm.Node.Startup;

namespace OvirtSpm.EndToEnd.Proxmox;

/// <summary>A node, and <c>host.pl</c> with the plugin. <c>SPM_PVE_SOURCES</c> replaces the stand-in with Proxmox VE's modules.</summary>
sealed class ProxmoxHost : IAsyncDisposable
{
    public static readonly string Plugin = Clone.At("integrations/proxmox"), Scripts = Clone.At("tests/EndToEnd/Proxmox");

    /// <summary>The real modules load plugins from one directory, and create others in /run.</summary>
    const string Install = """
        mount -t tmpfs run /run && mount -t overlay plugin -o "lowerdir=$0:/usr/share/perl5" /usr/share/perl5 && exec "$@"
        """;

    readonly Process perl;
    readonly Task<string> errors;

    public ProxmoxHost(NodeCluster cluster, TestNode node)
    {
        QemuTool.Need("json_xs", "libjson-xs-perl");
        Node = node;
        Folder = Directory.CreateDirectory(cluster.Run.At($"pve{node.HostId}")).FullName;
        string[] command = Environment.GetEnvironmentVariable("SPM_PVE_SOURCES") is { Length: > 0 } sources
            ? ["unshare", "--mount", "sh", "-c", Install, Plugin, "perl", "-T", "-MRealModules",
                .. new[] { "pve-storage", "pve-common", "qemu-server", "pve-guest-common" }.Select(name => $"-I{sources}/{name}/src")]
            : ["unshare", "--mount", "perl", "-T", "-MStandIn", $"-I{Plugin}"];
        string[] script = [$"-I{Scripts}", $"{Scripts}/host.pl", Name, Folder, SocketPlace.OfApi(cluster.StateOf(node.HostId))];
        perl = Process.Start(new ProcessStartInfo(command[0], [.. command[1..], .. script])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        errors = perl.StandardError.ReadToEndAsync();
    }

    public TestNode Node { get; set; }

    public string Name => $"host{Node.HostId}";

    /// <summary>Its <c>/run/qemu-server</c>.</summary>
    public string Folder { get; }

    /// <returns>The log is what the call warned of or died with.</returns>
    public async Task<(JsonNode? Value, string Log, double Seconds)> TryAsync(string name, params object?[] arguments)
    {
        await perl.StandardInput.WriteLineAsync(JsonSerializer.Serialize(arguments.Prepend(name)));
        var line = await perl.StandardOutput.ReadLineAsync().WaitAsync(Hang.Limit);
        var reply = JsonNode.Parse(line ?? throw new IOException(await errors))!;
        return (reply["value"], (string)reply["log"]!, (double)reply["seconds"]!);
    }

    public async Task<JsonNode> CallAsync(string name, params object?[] arguments)
    {
        var (value, log, _) = await TryAsync(name, arguments);
        Assert.True(log.Length == 0, $"{name} {string.Join(' ', arguments)} on {Name}: {log}");
        return value!;
    }

    /// <summary>The task log gets one line, which matches the pattern.</summary>
    public async Task RefusedAsync(string pattern, string name, params object?[] arguments)
    {
        var log = (await TryAsync(name, arguments)).Log;
        TestContext.Current.TestOutputHelper?.Write($"{name} was refused: {log}");
        Assert.Matches($@"\A.*{pattern}.*\n\z", log);
    }

    public async Task<string> AllocateAsync(int mebibytes, int vm = 100, string format = "qcow2", string? name = null) =>
        $"{await CallAsync("vdisk_alloc", "san", vm, format, name, mebibytes << 10)}";

    /// <summary>Runs qemu-io on the disk's path, in the format that Proxmox VE takes from its name.</summary>
    public async Task IoAsync(string disk, params string[] commands)
    {
        await CallAsync("activate", disk);
        var path = $"{await CallAsync("path", disk)}";
        await CliTool.RunAsync("qemu-io", ["-f", Path.GetExtension(disk)[1..], .. commands.SelectMany(one => new[] { "-c", one }), path]);
    }

    public async Task<string> RunStatusAsync() => $"{(await CallAsync("qmp", "query-status"))["status"]}";

    /// <summary>Activates the disks of VM 100.</summary>
    /// <returns>QEMU's arguments for them, and for the manager's socket.</returns>
    public async Task<string[]> PrepareAsync(string[] disks, string onError = "enospc")
    {
        File.Delete($"{Folder}/100.qmp");
        return
        [
            "-qmp", $"unix:{Folder}/100.qmp,server=on,wait=off", "-pidfile", $"{Folder}/100.pid",
            .. (await CallAsync("start", [.. disks])).AsArray().Select(argument => $"{argument}"),
            .. disks.SelectMany((_, at) =>
                new[] { "-device", $"virtio-blk-pci,id=virtio{at},drive=drive-virtio{at},bootindex={at + 1},werror={onError}" }),
        ];
    }

    public Task ListensAsync() => NodeCluster.WaitAsync("QEMU starts", async () => (await TryAsync("qmp", "query-status")).Log == "");

    public async ValueTask DisposeAsync()
    {
        await QemuTool.EndAsync(perl);
        // The daemons of a TPM remove these files when they exit.
        foreach (var file in new[] { $"{Folder}/qsd-100.pid", $"{Folder}/100.swtpm.pid" }.Where(File.Exists))
        {
            using var kill = Process.Start("sh", ["-c", "kill -9 $(cat \"$0\")", file]);
            await kill.WaitForExitAsync();
        }
    }
}
