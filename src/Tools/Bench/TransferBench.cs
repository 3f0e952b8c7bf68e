using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Tools.Bench;

/// <param name="Ratio">The time, relative to <c>qemu-img convert</c>, plus <c>sha256sum</c> for a backup or a restore.</param>
/// <param name="CpuRatio">The CPU time, relative to the same programs.</param>
sealed record TransferResult(string Disk, string Operation, long DataBytes, TransferCost Cost, double? Ratio, double? CpuRatio);

/// <summary>Runs the commands that copy disks, and <c>qemu-img convert</c> with direct I/O on the same file system.</summary>
sealed class TransferBench(RunDirectory run, ChildProcesses children, Action<string> progress, CancellationToken stop)
{
    public static readonly string[] Disks = ["dense", "fragmented", "empty-2g", "empty-2t"];
    public static readonly string[] Operations = ["import", "export", "export-qcow2", "copy", "backup", "restore", "compact", "move"];

    const int BlockBytes = 64 << 10;

    readonly List<TransferResult> results = [];
    readonly List<NodeProcess> nodes = [];

    string Files => Path.Combine(run.Data, "files");

    public static async Task<IReadOnlyList<TransferResult>> RunAsync(
        long bytes, string[] disks, string[] operations, Action<string> progress, CancellationToken stop)
    {
        using var run = RunDirectory.Create(null, 5 * bytes + (1L << 30));
        using var children = new ChildProcesses(run);
        var bench = new TransferBench(run, children, progress, stop);
        try
        {
            bench.nodes.AddRange(await Task.WhenAll(((string[])["a", "b"]).Take(operations.Contains("move") ? 2 : 1).Select(async name =>
            {
                var lun = await BenchDomain.CreateAsync(
                    run, children, Path.Combine(run.Data, $"{name}.lun"), 4 * bytes + (32L << 30), ["--io-timeout", "5"], stop);
                return await BenchDomain.LeadAsync(run, children, lun, name, stop);
            })));
            foreach (var disk in disks.Distinct())
            {
                await bench.MeasureAsync(disk, bytes, operations);
            }
            return bench.results;
        }
        finally
        {
            bench.nodes.ForEach(node => node.Dispose());
        }
    }

    async Task MeasureAsync(string disk, long bytes, string[] operations)
    {
        Directory.CreateDirectory(Files);
        var (source, output, backup) = ($"{Files}/source", $"{Files}/output", $"{Files}/{disk}");
        var data = CreateSource(disk, source, bytes);
        var convert = await TimeAsync("qemu-img convert", [],
            "qemu-img", "convert", "-t", "none", "-T", "none", "-f", "raw", "-O", "qcow2", source, output);
        var backsUp = operations.Contains("backup") || operations.Contains("restore");
        TransferCost[] hashed = backsUp ? [convert, await TimeAsync("sha256sum", [], "sha256sum", output)] : [];
        foreach (var operation in Operations.Where(one => one == "import" || one == "backup" && backsUp || operations.Contains(one)))
        {
            File.Delete(output);
            var peer = operation is "backup" or "restore" ? hashed : [convert];
            await TimeAsync(operation, peer, NodeProcess.ProgramPath, Volume(operation switch
            {
                "import" => ["import", source, "--format", "raw", "--alias", disk],
                "export" => ["export", disk, output, "--format", "raw"],
                "export-qcow2" => ["export", disk, output, "--format", "qcow2"],
                "copy" => ["create", "--from", disk, "--alias", "copy"],
                "backup" => ["backup", disk, "--to", backup],
                "restore" => ["restore", backup, "--alias", "copy"],
                "compact" => ["compact", disk],
                _ => ["move", disk, "--to-url", nodes[1].Api.Address],
            }));
            if (operation is "copy" or "restore")
            {
                // The discard makes the next operation allocate its blocks in the file system, as qemu-img has to.
                await BenchDomain.SpmAsync(children, Volume(["delete", "copy", "--discard"]), stop);
            }
        }
        Directory.Delete(Files, recursive: true);

        async Task<TransferCost> TimeAsync(string operation, TransferCost[] peers, string program, params string[] arguments)
        {
            progress($"{disk}: {operation}");
            DropCaches();
            int[] pids = [Environment.ProcessId, .. nodes.Select(node => node.Process.Pid)];
            var cost = await TransferCost.MeasureAsync(pids, Files, async () =>
            {
                if (await children.RunAsync(program, arguments, TimeSpan.FromHours(6), stop) is { ExitCode: not 0 } failed)
                {
                    throw Refusal.Unavailable($"'{operation}' failed on the {disk} disk: {failed.Message}");
                }
            });
            results.Add(new(disk, operation, data, cost, Ratio(one => one.Seconds), Ratio(one => one.CpuSeconds)));
            return cost;

            double? Ratio(Func<TransferCost, double> of) => peers.Sum(of) is > 0 and var peer ? Math.Round(of(cost) / peer, 2) : null;
        }
    }

    string[] Volume(string[] arguments) => ["volume", .. arguments, "--url", nodes[0].Api.Address];

    void DropCaches()
    {
        foreach (var path in Directory.EnumerateFiles(Files, "*", SearchOption.AllDirectories))
        {
            using var file = File.OpenHandle(path);
            FileFlush.ToStorage(file, "the test file");
            BulkFile.Evict(file);
        }
    }

    /// <returns>The bytes of data in the new raw file.</returns>
    long CreateSource(string disk, string path, long bytes)
    {
        var (data, size, stride) = disk switch
        {
            "dense" => (bytes, bytes, 1),
            "fragmented" => (Math.Min(bytes, 256L << 20), 1L << 30, 4),
            _ => (Math.Min(bytes, 100L << 20), disk == "empty-2g" ? 2L << 30 : 2L << 40, 1),
        };
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write);
        RandomAccess.SetLength(file, size);
        var block = new byte[BlockBytes];
        for (var at = 0L; at < data; at += BlockBytes)
        {
            stop.ThrowIfCancellationRequested();
            Random.Shared.NextBytes(block);
            RandomAccess.Write(file, block, at * stride);
        }
        return data;
    }
}
