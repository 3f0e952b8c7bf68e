using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Tools.Bench;

/// <summary>Runs each command that copies a disk, in turn with the equivalent <c>qemu-img convert</c> on the same file system.</summary>
sealed class TransferBench(RunDirectory run, ChildProcesses children, Action<string> progress, CancellationToken stop)
{
    public static readonly string[] Disks = ["dense", "fragmented", "empty-2g", "empty-2t"];
    public static readonly string[] Operations = ["import", "export", "export-qcow2", "copy", "backup", "restore", "compact", "move"];

    const int BlockBytes = 64 << 10;

    readonly List<NodeProcess> nodes = [];

    string Files => Path.Combine(run.Data, "files");

    /// <summary>The raw file that is imported.</summary>
    string Source => $"{Files}/source";

    /// <summary>The same data as a qcow2 file, which is to qemu-img what the volume is to the node.</summary>
    string Image => $"{Files}/image";

    string Output => $"{Files}/output";

    public static async Task<IReadOnlyList<TransferResult>> RunAsync(
        long bytes, string[] disks, string[] operations, int rounds, Action<string> progress, CancellationToken stop)
    {
        using var run = RunDirectory.Create(null, 6 * bytes + (1L << 30));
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
            // Every operation needs the import, and a restore needs the backup.
            string[] needed = operations.Contains("restore") ? ["import", "backup"] : ["import"];
            var chosen = Operations.Intersect([.. needed, .. operations]).ToArray();
            List<TransferResult> results = [];
            foreach (var disk in disks.Distinct())
            {
                results.AddRange(await bench.MeasureAsync(disk, bytes, chosen, rounds));
            }
            return results;
        }
        finally
        {
            bench.nodes.ForEach(node => node.Dispose());
        }
    }

    async Task<IReadOnlyList<TransferResult>> MeasureAsync(string disk, long bytes, string[] operations, int rounds)
    {
        Directory.CreateDirectory(Files);
        var data = CreateSource(disk, Source, bytes);
        await TimeAsync("qemu-img", "convert", "-t", "none", "-f", "raw", "-O", "qcow2", Source, Image);
        var sha256sum = operations.Contains("backup") ? await TimeAsync("sha256sum", Image) : null;
        List<TransferPair> pairs = [];
        List<double> rates = [];
        for (var round = 0; round < rounds; round++)
        {
            rates.Add(WriteRate.Measure(Output, data, stop));
            foreach (var operation in operations)
            {
                progress($"{disk}: {operation}, round {round + 1} of {rounds}");
                // The storage may be slower for whichever side runs second, so the sides take turns.
                var isOursFirst = round % 2 == 0;
                var ours = isOursFirst ? await TimeOursAsync(disk, operation) : null;
                var (convert, hash) = await TimePeerAsync(operation);
                pairs.Add(new(operation, ours ?? await TimeOursAsync(disk, operation), convert, hash));
            }
            await EmptyPoolsAsync(disk, holder: operations.Contains("move") ? nodes[1] : nodes[0]);
        }
        Directory.Delete(Files, recursive: true);
        return TransferResult.MediansOf(disk, data, pairs, sha256sum, rates);
    }

    async Task<TransferCost> TimeOursAsync(string disk, string operation)
    {
        var backup = $"{Files}/{disk}";
        if (operation == "backup" && Directory.Exists(backup))
        {
            Directory.Delete(backup, recursive: true);
        }
        var cost = await TimeAsync(NodeProcess.CommandPath, Volume(operation switch
        {
            "import" => ["import", Source, "--format", "raw", "--alias", disk],
            "export" => ["export", disk, Output, "--format", "raw"],
            "export-qcow2" => ["export", disk, Output, "--format", "qcow2"],
            "copy" => ["create", "--from", disk, "--alias", "copy"],
            "backup" => ["backup", disk, "--to", backup],
            "restore" => ["restore", backup, "--alias", "copy"],
            "compact" => ["compact", disk],
            _ => ["move", disk, "--to-url", nodes[1].Api.Address],
        }));
        File.Delete(Output);
        if (operation is "copy" or "restore")
        {
            await BenchDomain.SpmAsync(children, Volume(["delete", "copy"]), stop);
        }
        if (operation is "copy" or "restore" or "compact")
        {
            await TrimAsync(nodes[0]);
        }
        return cost;
    }

    /// <summary>Converts between the same formats as the operation, with direct I/O and qemu-img's greatest parallelism.</summary>
    async Task<(TransferCost Convert, TransferCost? Hash)> TimePeerAsync(string operation)
    {
        string[] formats = operation switch
        {
            "import" => ["-f", "raw", "-O", "qcow2", Source],
            "export" => ["-f", "qcow2", "-O", "raw", Image],
            _ => ["-f", "qcow2", "-O", "qcow2", Image],
        };
        var convert = await TimeAsync("qemu-img", ["convert", "-W", "-m", "16", "-t", "none", "-T", "none", .. formats, Output]);
        var hash = operation is "backup" or "restore" ? await TimeHashAsync() : null;
        File.Delete(Output);
        return (convert, hash);
    }

    /// <summary>OpenSSL uses the CPU's SHA instructions, as spm does. Some builds of sha256sum do not.</summary>
    Task<TransferCost> TimeHashAsync() => ProcessRunner.Find("openssl", "/usr/bin") is { } openssl
        ? TimeAsync(openssl, "dgst", "-sha256", Output) : TimeAsync("sha256sum", Output);

    async Task<TransferCost> TimeAsync(string program, params string[] arguments)
    {
        DropCaches();
        int[] pids = [Environment.ProcessId, .. nodes.Select(node => node.Process.Pid)];
        return await TransferCost.MeasureAsync(pids, Files, async () =>
        {
            if (await children.RunAsync(program, arguments, TimeSpan.FromHours(6), stop) is { ExitCode: not 0 } failed)
            {
                throw Refusal.Unavailable($"'{Path.GetFileName(program)} {string.Join(' ', arguments)}' failed: {failed.Message}");
            }
        });
    }

    async Task EmptyPoolsAsync(string disk, NodeProcess holder)
    {
        await BenchDomain.SpmAsync(children, ["volume", "delete", disk, "--url", holder.Api.Address], stop);
        await Task.WhenAll(nodes.Select(TrimAsync));
    }

    /// <summary>Makes the next operation allocate its blocks in the file system, as qemu-img has to.</summary>
    Task TrimAsync(NodeProcess node) => BenchDomain.SpmAsync(children, ["domain", "trim", "--url", node.Api.Address], stop);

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
