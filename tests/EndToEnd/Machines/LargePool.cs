using System.Diagnostics;
using System.Globalization;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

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
            var machine = await SimulatedMachine.StartAsync($"host{id}", folder);
            hosts.Add(new Host(id, machine, $"--domain {lun.Path}", Path.Combine(folder, $"{id}")));
        }
        await SimulatedMachine.ConnectAsync(switching, [.. hosts.Select(host => (host.Machine, host.Address))]);
        foreach (var host in hosts)
        {
            // All namespaces share one table of neighbors, which holds about a thousand entries that are not permanent.
            var neighbors = hosts.Select(other => $"neighbor replace {other.Address} lladdr {other.Mac} dev eth0 nud permanent\n");
            var script = $"ip link set eth0 address {host.Mac}\nip -batch - <<END\n{string.Concat(neighbors)}END";
            (await host.Machine.TypeAsync(script)).Succeeded();
        }
        await StopFloodingAsync();
        (await hosts[0].Machine.TypeAsync($"spm domain create --domain {lun.Path} --takeover quick")).Succeeded();
    }

    /// <summary>Separates these hosts from the others. No hosts undo the split.</summary>
    public async Task SplitAsync(params IEnumerable<Host> apart)
    {
        await switching!.SplitAsync(apart.Select(host => host.Id - 1));
        await StopFloodingAsync();
    }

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

    /// <summary>Two warnings are expected: the machines have no watchdog, and at the writers' rate the pool would be full soon.</summary>
    public async Task<List<ProblemReply>> ProblemsAsync() =>
    [
        .. (await hosts[0].Client.HealthAsync()).Problems
            .Where(problem => problem.Severity != Severity.Note && problem.Code is not (ProblemCode.Watchdog or ProblemCode.Space)),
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

    /// <summary>A bridge would copy each packet for an unreachable host to all its ports.</summary>
    async Task StopFloodingAsync()
    {
        var lines = hosts.Select(host => (host.Mac, Port: $"port{host.Id - 1}"))
            .Select(one => $"link set dev {one.Port} flood off\nfdb replace {one.Mac} dev {one.Port} master static\n");
        (await switching!.TypeAsync($"bridge -batch - <<END\n{string.Concat(lines)}END")).Succeeded();
    }

    public sealed class Host(int id, SimulatedMachine machine, string options, string state)
    {
        /// <summary>The tests' copy of the program is precompiled too, but does not know it.</summary>
        const string AsPackaged = "DOTNET_TieredCompilation=0";

        public int Id => id;

        public SimulatedMachine Machine => machine;

        public string Address => $"192.0.2.{id}";

        public string Mac => $"02:00:00:00:00:{id:x2}";

        /// <summary>Uses the node's local socket, which no fault of the network affects.</summary>
        public NodeClient Client { get; } = new($"unix://{state}/run/api.sock");

        /// <summary>Returns when the node's start is over, apart from the wait for its host id.</summary>
        public async Task StartAsync()
        {
            var logged = machine.Log.Length;
            // Linux shares the processors among sessions, so a busy node cannot starve the others.
            machine.Launch($"echo $$ > /run/node.pid; export {AsPackaged}; "
                + $"exec setsid spm node {options} --host-id {id} --state {state} --listen {Address}:7400");
            await NodeCluster.WaitAsync($"the node of host {id} has started", () =>
                Task.FromResult(machine.Log[logged..].Contains("host id", StringComparison.Ordinal)));
        }

        public Task JoinedAsync() => UntilAsync($"host {id} knows the SPM", async () =>
            await Client.StatusAsync() is { Role: "leading" or "following", LeaderUrl: not null });

        /// <summary>A real SPM has processors of its own. Here it would get one share in hundreds.</summary>
        public async Task FavorAsync() => (await machine.TypeAsync("""
            read -r id < /run/node.pid
            renice -n -20 -p $(ls /proc/$id/task)
            [ ! -e /proc/$id/autogroup ] || echo -20 > /proc/$id/autogroup
            """)).Succeeded();

        public async Task StopAsync(string signal = "TERM") => (await machine.TypeAsync(
            $"read -r id < /run/node.pid; kill -{signal} $id; while [ -e /proc/$id ]; do sleep 0.2; done")).Succeeded();

        /// <returns>0 if the node does not report it.</returns>
        public async Task<double> MetricAsync(string name) => (await Client.MetricsAsync()).Split('\n')
            .Where(line => line.StartsWith($"{name} ", StringComparison.Ordinal))
            .Sum(line => double.Parse(line[name.Length..], CultureInfo.InvariantCulture));

        /// <summary>The node's processor time so far, and the memory that it does not share with other nodes.</summary>
        public async Task<(double Seconds, long Mib)> UsageAsync()
        {
            var root = $"/proc/{machine.Init}/root";
            var process = $"{root}/proc/{(await File.ReadAllTextAsync($"{root}/run/node.pid")).Trim()}";
            var stat = await File.ReadAllTextAsync($"{process}/stat");
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            var sizes = (await File.ReadAllLinesAsync($"{process}/status")).Select(line => line.Split(':'))
                .Where(line => line[0] is "RssAnon" or "RssShmem");
            return ((Field(14) + Field(15)) / 100.0, sizes.Sum(line => long.Parse(line[1][..^2], CultureInfo.InvariantCulture)) >> 10);

            long Field(int number) => long.Parse(fields[number - 3], CultureInfo.InvariantCulture);
        }
    }
}
