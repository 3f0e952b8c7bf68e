namespace OvirtSpm.Tools.Bench;

/// <summary>Creates pools for benchmarks: a sparse file with no watchdog and, by default, T = 1 s.</summary>
static class BenchDomain
{
    public static readonly string[] DefaultTimeout = ["--io-timeout", "10"];

    /// <returns>The path of the file.</returns>
    /// <exception cref="Refusal">The command failed; the message includes its output.</exception>
    public static async Task<string> CreateAsync(RunDirectory run, ChildProcesses children, string name, long bytes, string[] options, CancellationToken stop)
    {
        var lun = run.At(name);
        await using (var file = new FileStream(lun, FileMode.CreateNew, FileAccess.Write))
        {
            file.SetLength(bytes);
        }
        string[] timeout = options.Contains("--io-timeout") ? [] : ["--io-timeout", "1"];
        await SpmAsync(children, ["domain", "create", "--lun", lun, .. timeout, "--watchdog-timeout", "0", .. options], stop);
        return lun;
    }

    /// <exception cref="Refusal">The command failed; the message includes its output.</exception>
    public static async Task SpmAsync(ChildProcesses children, string[] arguments, CancellationToken stop)
    {
        if (await children.RunAsync(NodeProcess.ProgramPath, arguments, TimeSpan.FromMinutes(2), stop) is { ExitCode: not 0 } failed)
        {
            throw Refusal.Unavailable($"'spm {string.Join(' ', arguments)}' failed: {failed.Message}");
        }
    }

    /// <summary>Creates a pool, starts its only node, and waits until that node is SPM.</summary>
    public static async Task<NodeProcess> LeadAsync(RunDirectory run, ChildProcesses children, long bytes, string[] options, CancellationToken stop) =>
        await LeadAsync(run, children, await CreateAsync(run, children, "lun", bytes, options, stop), null, stop);

    public static async Task<NodeProcess> LeadAsync(RunDirectory run, ChildProcesses children, string domain, string? name, CancellationToken stop)
    {
        var node = await NodeProcess.StartAsync(children, run, domain, hostId: 1, stop, name);
        return await WaitForLeaderAsync([node], stop);
    }

    /// <returns>The socket of a new raw volume.</returns>
    public static async Task<string> ServeRawAsync(NodeProcess node, long bytes, CancellationToken stop)
    {
        var volume = await node.CreateVolumeAsync(new($"{Guid.NewGuid()}", null, bytes, "raw", null), stop);
        return (await node.Api.ActivateAsync(volume.Volume, readOnly: false).WaitAsync(stop)).Socket;
    }

    /// <summary>Waits until one of the nodes is SPM, and all of them know it.</summary>
    /// <returns>The SPM.</returns>
    public static async Task<NodeProcess> WaitForLeaderAsync(IReadOnlyList<NodeProcess> nodes, CancellationToken stop)
    {
        var cluster = new ClusterWatch(nodes);
        using var watching = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var watch = cluster.RunAsync(watching.Token);
        try
        {
            await cluster.WaitForAsync("leader", IsSettled, TimeSpan.FromSeconds(60), stop);
            return cluster.Leader ?? throw Refusal.Unavailable("the SPM gave up its role right after its election.");
        }
        finally
        {
            await watching.CancelAsync();
            await watch;
        }

        bool IsSettled(ClusterWatch seen) =>
            seen.Leader is { } leader && nodes.All(node => node == leader || seen.StatusOf(node)?.LeaderId == leader.HostId);
    }
}
