using System.Diagnostics;
using System.Globalization;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Interop.Cli;
using OvirtSpm.Interop.Nodes;

namespace OvirtSpm.Interop.Machines;

/// <summary>Many machines on one switch and one LUN, with the default timeouts and quick takeover.</summary>
sealed class LargePool : IAsyncDisposable
{
    readonly CliLun lun = CliLun.Of(1024 * CliLun.Gib);
    readonly string folder = Directory.CreateTempSubdirectory("spm-").FullName;
    readonly List<Host> hosts = [];
    SimulatedMachine? switching;

    public IReadOnlyList<Host> Hosts => hosts;

    public async Task CreateAsync(int count)
    {
        switching = await SimulatedMachine.StartAsync("switch", folder);
        for (var id = 1; id <= count; id++)
        {
            hosts.Add(new Host(id, await SimulatedMachine.StartAsync($"host{id}", folder), lun.Path, Path.Combine(folder, $"{id}")));
        }
        await SimulatedMachine.ConnectAsync(switching, [.. hosts.Select(host => (host.Machine, host.Address))]);
        (await hosts[0].Machine.TypeAsync($"spm domain create --domain {lun.Path} --takeover quick")).Succeeded();
    }

    /// <summary>Separates these hosts from the others. No hosts undo the split.</summary>
    public Task SplitAsync(params IEnumerable<Host> apart) => switching!.SplitAsync(apart.Select(host => host.Id - 1));

    /// <returns>The SPM as that host sees it; null if there is none.</returns>
    public async Task<Host?> SpmAsync(Host asked) => (await asked.Client.StatusAsync()).LeaderId is { } id ? hosts[id - 1] : null;

    /// <summary>Waits until each host reaches all others, and the pool's verdict is <c>ok</c>.</summary>
    public async Task HealthyAsync(string after)
    {
        var started = Stopwatch.StartNew();
        foreach (var host in hosts)
        {
            await UntilAsync($"host {host.Id} reaches all others after {after}", async () =>
                await host.MetricAsync("spm_peers_reached") == hosts.Count - 1);
        }
        await UntilAsync($"health is clean after {after}", async () =>
        {
            var problems = await ProblemsAsync();
            return problems is [] ? true : throw Refusal.Unavailable(string.Join('\n', problems.Select(problem => problem.Text)));
        });
        NodeCluster.Report($"healthy {started.Elapsed.TotalSeconds:0} s after {after}");
    }

    /// <summary>The machines have no watchdog, which is a warning of its own.</summary>
    public async Task<List<ProblemReply>> ProblemsAsync() =>
    [
        .. (await hosts[0].Client.HealthAsync()).Problems
            .Where(problem => problem.Severity != Severity.Note && problem.Code != ProblemCode.Watchdog),
    ];

    /// <summary>Polls once a second, because the nodes need the processors.</summary>
    public static Task<TimeSpan> UntilAsync(string what, Func<Task<bool>> holds)
    {
        var pause = Task.CompletedTask;
        return NodeCluster.WaitAsync(what, async () =>
        {
            await pause;
            pause = Task.Delay(TimeSpan.FromSeconds(1));
            return await holds();
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var host in hosts)
        {
            host.Client.Dispose();
            await host.Machine.DisposeAsync();
        }
        await (switching?.DisposeAsync() ?? default);
        lun.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    public sealed class Host(int id, SimulatedMachine machine, string lun, string state)
    {
        public int Id => id;

        public SimulatedMachine Machine => machine;

        public string Address => $"192.0.2.{id}";

        /// <summary>Uses the node's local socket, which no fault of the network affects.</summary>
        public NodeClient Client { get; } = new($"unix://{state}/run/api.sock");

        public async Task StartAsync()
        {
            // Linux shares the processors among sessions, so a busy node cannot starve the others.
            machine.Launch("echo $$ > /run/node.pid; "
                + $"exec setsid spm node --domain {lun} --host-id {id} --state {state} --listen {Address}:7400");
            await UntilAsync($"host {id} knows the SPM", async () =>
                await Client.StatusAsync() is { Role: "leading" or "following", LeaderUrl: not null });
        }

        public async Task StopAsync() =>
            (await machine.TypeAsync("read -r id < /run/node.pid; kill $id; while [ -e /proc/$id ]; do sleep 0.2; done")).Succeeded();

        /// <returns>0 if the node does not report it.</returns>
        public async Task<double> MetricAsync(string name) => (await Client.MetricsAsync()).Split('\n')
            .Where(line => line.StartsWith($"{name} ", StringComparison.Ordinal))
            .Sum(line => double.Parse(line[name.Length..], CultureInfo.InvariantCulture));

        /// <summary>The node's processor time so far, and its resident memory.</summary>
        public async Task<(double Seconds, long Mib)> UsageAsync()
        {
            var root = $"/proc/{machine.Init}/root";
            var stat = await File.ReadAllTextAsync($"{root}/proc/{(await File.ReadAllTextAsync($"{root}/run/node.pid")).Trim()}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return ((Field(14) + Field(15)) / 100.0, Field(24) * Environment.SystemPageSize >> 20);

            long Field(int number) => long.Parse(fields[number - 3], CultureInfo.InvariantCulture);
        }
    }
}
