using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Tools.Bench;

/// <summary>Compares a volume served by a real node with a bare file and with other NBD servers, all on one file system.</summary>
/// <remarks>
/// The servers take turns and the median is reported, so background load affects them equally. As on shared storage, none may use the page
/// cache.
/// </remarks>
static class DiskBench
{
    const long DiskBytes = 1L << 30;

    static readonly DiskLoad[] loads =
        [new("randread", 4096, 16), new("randwrite", 4096, 16), new("randread", 4096, 1), new("randwrite", 4096, 1), new("read", 1 << 20, 4), new("write", 1 << 20, 4)];

    /// <param name="time">The duration of one load on one server in one round.</param>
    public static async Task<IReadOnlyList<DiskBenchResult>> RunAsync(TimeSpan time, int rounds, Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, 3 * DiskBytes);
        using var children = new ChildProcesses(run);
        var fio = new Fio(children, DiskBytes);
        await fio.RequireAsync(stop);
        progress("a node is joining a pool with the default timeouts");
        using var node = await BenchDomain.LeadAsync(run, children, 12L << 30, BenchDomain.DefaultTimeout, stop);
        var (file, socket) = (run.At("disk"), await BenchDomain.ServeRawAsync(node, DiskBytes, stop));
        progress($"the node serves NBD with {(await node.Api.StatusAsync().WaitAsync(stop)).DataPath?.Nbd}; filling the disks");
        var (bare, ours) = (new Server("bare file", Fio.OnFile(file), null), new Server("spm", Fio.OverNbd(socket), node.Process));
        await fio.FillAsync(bare.Disk, stop);
        await fio.FillAsync(ours.Disk, stop);
        Server[] servers =
        [
            bare,
            .. await PeerAsync("qemu-nbd", at => ["--socket", at, "--persistent", "--format=raw", "--cache=none", "--aio=native", file]),
            .. await PeerAsync("nbdkit", at => ["--unix", at, "--foreground", "file", file, "cache=none"]),
            ours,
        ];
        foreach (var load in loads)
        {
            // Warm-up for the node's JIT compiler; not measured.
            await fio.MeasureAsync(ours.Disk, load, time, stop);
        }
        using var flushed = File.OpenHandle(file, access: FileAccess.Write, share: FileShare.ReadWrite);
        List<DiskBenchResult> results = [];
        for (var round = 1; round <= rounds; round++)
        {
            progress($"round {round} of {rounds}");
            // Rotate the order in each round, because a rate-limited disk is slower for the last server.
            Server[] order = [.. servers[(round % servers.Length)..], .. servers[..(round % servers.Length)]];
            foreach (var (load, server) in loads.SelectMany(load => order.Select(server => (load, server))))
            {
                // Flush first, so that this run does not pay for the previous run's cached writes.
                FileFlush.ToStorage(flushed, "the test file");
                var (before, machine) = (server.Process?.ProcessorTime, MachineTime.Now());
                var done = await fio.MeasureAsync(server.Disk, load, time, stop);
                results.Add(new(
                    server.Name, load.Pattern, load.BlockBytes, load.AtOnce, done.PerSecond, done.P99Milliseconds,
                    (server.Process?.ProcessorTime - before)?.TotalMicroseconds / Math.Max(1, done.Requests), MachineTime.Now().StolenPercentSince(machine)));
            }
        }
        return
        [
            .. from load in loads
               from server in servers
               select DiskBenchResult.MedianOf(
                   [.. results.Where(one => (one.Pattern, one.AtOnce, one.Server) == (load.Pattern, load.AtOnce, server.Name))]),
        ];

        async Task<Server[]> PeerAsync(string program, Func<string, string[]> arguments)
        {
            var at = run.At(program + ".sock");
            var peer = await children.StartAsync(program, program, arguments(at));
            while (!peer.HasExited && !File.Exists(at))
            {
                await Task.Delay(20, stop);
            }
            if (!peer.HasExited)
            {
                return [new(program, Fio.OverNbd(at), peer)];
            }
            progress(peer.ExitCode == ToolOutcome.Missing
                ? $"{program} is not installed; skipped"
                : $"{program} exited and is skipped: {LogTail.Of(run.Log(program))}");
            return [];
        }
    }

    sealed record Server(string Name, string[] Disk, ChildProcess? Process);
}
