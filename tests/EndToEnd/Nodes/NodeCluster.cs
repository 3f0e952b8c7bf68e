using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Tools.Demo;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>One sparse LUN (T = 1 s, W = 0) and the node processes of one test; everything dies with it, by pid.</summary>
sealed class NodeCluster : IAsyncDisposable
{
    /// <summary>For reports: the simulation checks it, on a clock that no busy machine slows down.</summary>
    public static readonly TimeSpan FailoverBound = TimeSpan.FromSeconds(12.5);

    readonly RunDirectory run = RunDirectory.Create(keep: null, neededBytes: 2L << 30);
    readonly List<TestNode> nodes = [];

    LoopDevice? loop;

    NodeCluster() => (Children, Lun, File) = (new ChildProcesses(run), run.At("lun"), run.At("lun"));

    public ChildProcesses Children { get; }

    public RunDirectory Run => run;

    public string Lun { get; private set; }

    /// <summary>What the LUN lies in.</summary>
    public string File { get; }

    public string Domain { get; private set; } = "";

    public bool KillTimer { get; private init; }

    /// <summary>The program of the nodes that are started from now on.</summary>
    public string Program { get; set; } = CliSpm.Program;

    /// <param name="killTimer">False: the kernel does not kill an SPM at its deadline, so that a test sees it wake.</param>
    /// <param name="device">The LUN is a block device, so that the kernel can hold writes back (<see cref="Faults.WriteHold"/>).</param>
    public static async Task<NodeCluster> CreateAsync(
        long lunBytes = 24L << 30, string extent = "128M", bool killTimer = true, bool device = false, int ioTimeout = 1)
    {
        var cluster = new NodeCluster { KillTimer = killTimer };
        try
        {
            await using (var file = new FileStream(cluster.Lun, FileMode.CreateNew))
            {
                file.SetLength(lunBytes);
            }
            if (device)
            {
                cluster.loop = LoopDevice.Attach(cluster.File, 512, writable: true);
                cluster.Lun = cluster.loop.Path;
            }
            await cluster.MakeAsync(ioTimeout, "--watchdog-timeout", "0", "--extent-size", extent);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The domain is a directory.</summary>
    /// <param name="parent">What it lies in; a folder of the run unless given.</param>
    public static async Task<NodeCluster> InDirectoryAsync(string? parent = null, int ioTimeout = 1)
    {
        var cluster = new NodeCluster { KillTimer = true };
        try
        {
            cluster.Lun = Directory.CreateDirectory(parent ?? cluster.run.At("share")).FullName;
            await cluster.MakeAsync(ioTimeout, "--kind", "file");
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    async Task MakeAsync(int ioTimeout, params string[] options)
    {
        var made = await SpmAsync(["domain", "create", "--lun", Lun, "--io-timeout", $"{ioTimeout}", "--json", .. options]);
        Assert.True(made.ExitCode == 0, made.Errors);
        Domain = JsonDocument.Parse(made.Output).RootElement.GetProperty("domain").GetString()!;
    }

    public async Task<ToolOutcome> SpmAsync(params IEnumerable<string> arguments)
    {
        var ended = await CliSpm.RunAsync([.. arguments]);
        return new ToolOutcome(ended.ExitCode, ended.Output, ended.Error);
    }

    /// <summary>The caller creates the domain at <see cref="Lun"/>.</summary>
    public static NodeCluster Empty() => new() { KillTimer = true };

    /// <summary>Over a domain that is there already.</summary>
    public static NodeCluster On(string lun, string domain) => new() { Lun = lun, Domain = domain, KillTimer = true };

    /// <summary>Starts nodes at once and waits until every one of them holds its host id.</summary>
    public async Task<TestNode[]> StartAsync(params int[] hostIds) => await Task.WhenAll(hostIds.Select(id => StartAsync(id)));

    public Task<TestNode> StartAsync(int hostId, params string[] more) => StartAtAsync(port: 0, hostId, more);

    /// <param name="port">Of its API; 0 lets the kernel choose.</param>
    public async Task<TestNode> StartAtAsync(int port, int hostId, string[] more)
    {
        var process = await (TestGateway.IsWanted
            ? TestGateway.StartNodeAsync(this, hostId, more)
            : Children.StartAsync($"host{hostId}", Program, [.. Arguments(hostId, port: port), .. more]));
        var node = new TestNode(this, hostId, process, more);
        lock (nodes)
        {
            nodes.Add(node);
        }
        await node.JoinedAsync();
        return node;
    }

    public IEnumerable<string> Arguments(int hostId, string? name = null, string? state = null, string? lun = null, int port = 0) =>
    [
        "node", "--config", Configuration(hostId), "--lun", lun ?? Lun, "--host-id", $"{hostId}", "--name", name ?? $"host{hostId}",
        "--listen", $"127.0.0.1:{port}", "--state", state ?? StateOf(hostId),
    ];

    public string StateOf(int hostId) => run.At($"{hostId}");

    /// <summary>Returns the one node that leads; all that run agree on it.</summary>
    public static async Task<TestNode> LeaderAsync(IReadOnlyList<TestNode> among)
    {
        TestNode? leader = null;
        await WaitAsync("every node agrees on one SPM that leads", async () =>
        {
            var said = await Task.WhenAll(among.Select(node => node.Client.StatusAsync()));
            leader = among.Zip(said).FirstOrDefault(pair => pair.Second.Role == "leading").First;
            return leader is not null && said.All(status => status.LeaderId == leader.HostId && (status.LeaderUrl is not null));
        });
        return leader!;
    }

    /// <summary>Every node has seen every other one renew, and knows where it answers: one renewal interval after the last joined.</summary>
    public static Task AcquaintedAsync(IReadOnlyList<TestNode> nodes) => WaitAsync("every node knows every other", async () =>
    {
        foreach (var node in nodes)
        {
            var seen = await node.Client.HostsAsync();
            if (!nodes.All(other => seen.Any(host => host.HostId == other.HostId && host.Url == other.Url && host.State == "live")))
            {
                return false;
            }
        }
        return true;
    });

    /// <summary>Returns once the successor has answered the SPM within its second. Any other refusal fails the test.</summary>
    public static Task HandOverAsync(NodeClient through, string? to = null) => WaitAsync("the successor is ready", async () =>
    {
        var failed = await Record.ExceptionAsync(() => through.HandOverAsync(new HandOverRequest(to, null)));
        Assert.True(failed is null || failed.Message.Contains("is not ready: no answer within", StringComparison.Ordinal), $"{failed}");
        return failed is null;
    });

    /// <summary>Asks a running process again and again: there is no event to wait for between processes.</summary>
    public static async Task<TimeSpan> WaitAsync(string what, Func<Task<bool>> holds)
    {
        var started = Stopwatch.StartNew();
        Exception? last = null;
        while (started.Elapsed < Hang.Limit)
        {
            try
            {
                if (await holds())
                {
                    return started.Elapsed;
                }
            }
            catch (Refusal refusal)
            {
                last = refusal;
            }
            await Task.Delay(50);
        }
        Assert.Fail($"not within {Hang.Limit.TotalSeconds} s: {what}. {last?.Message}");
        throw new UnreachableException();
    }

    /// <summary>A measured figure, also for whoever looks on while the tests run.</summary>
    public static void Report(string line)
    {
        TestContext.Current.SendDiagnosticMessage(line);
        TestContext.Current.TestOutputHelper?.WriteLine(line);
    }

    /// <summary>A thin volume, known to every node.</summary>
    public static async Task<Guid> CreateVolumeAsync(TestNode at, long virtualBytes = 8L << 30, string format = "cow", bool noZero = false)
    {
        var volume = Guid.NewGuid();
        await at.Client.AskAsync(new CreateVolumeRequest(volume.ToString(), null, virtualBytes, format, null, noZero));
        return volume;
    }

    /// <summary>A thin volume that takes the free space as a guest's does, because a new disk would leave the margin.</summary>
    public static async Task<Guid> FillPoolAsync(TestNode at, long leftBytes = 0)
    {
        var bytes = (await at.Client.AskAsync(new GetDomainRequest())).FreeBytes;
        var volume = await CreateVolumeAsync(at, bytes);
        await at.Client.AskAsync(new ExtendVolumeRequest(bytes - leftBytes, at.HostId, null, null) { Volume = $"{volume}" });
        return volume;
    }

    /// <summary>This QEMU waits for a restarting node as long as the tests do, so that a slow machine causes no I/O errors.</summary>
    public Task<DemoQemu> StartQemuAsync(string name, ActivateVolumeReply active)
    {
        var patient = Regex.Replace(active.BlockDevice, @"reconnect-delay=\d+", $"reconnect-delay={(int)Hang.Limit.TotalSeconds}");
        return DemoQemu.StartAsync(Children, run, name, patient, TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        // Always: the test's result is not known yet. The runner prints the output of failed tests only.
        foreach (var log in Directory.GetFiles(run.Data, "*.log"))
        {
            var lines = System.IO.File.ReadLines(log).Where(line => !line.Contains("audit", StringComparison.Ordinal)).TakeLast(25);
            TestContext.Current.TestOutputHelper?.WriteLine($"--- {Path.GetFileName(log)}\n{string.Join('\n', lines)}");
        }
        foreach (var node in nodes)
        {
            await node.Client.DisposeAsync();
        }
        Children.Dispose();
        loop?.Dispose();
        run.Dispose();
    }

    /// <summary>Of its own: that of a node installed on this machine is none of the test's business; and a short place for sockets.</summary>
    string Configuration(int hostId)
    {
        var path = run.At($"{hostId}.json");
        System.IO.File.WriteAllText(path, JsonSerializer.Serialize(new { RunDirectory = StateOf(hostId), KillTimer }));
        return path;
    }
}
