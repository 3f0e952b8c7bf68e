using System.Text.Json;
using System.Text.Json.Nodes;
using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.EndToEnd.Demo;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Nodes;
using OvirtSpm.Node.Offline;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>Nodes, and one guest on the last of them. With two, the first is the SPM.</summary>
sealed class LivePool(NodeCluster cluster, TestNode[] nodes, LiveMachine guest) : IAsyncDisposable
{
    public NodeCluster Cluster => cluster;

    public TestNode[] Nodes => nodes;

    public TestNode Host => nodes[^1];

    public LiveMachine Guest => guest;

    /// <param name="kind">block or file.</param>
    public static Task<LivePool> StartAsync(string kind, int hosts, params string[] disks) => StartAsync(kind, hosts, ioTimeout: 1, disks);

    public static async Task<LivePool> StartAsync(string kind, int hosts, int ioTimeout, params string[] disks)
    {
        DemoTools.Need("qemu-system-x86_64");
        var cluster = await (kind == "file"
            ? NodeCluster.InDirectoryAsync(ioTimeout: ioTimeout) : NodeCluster.CreateAsync(extent: "4M", ioTimeout: ioTimeout));
        var nodes = await cluster.StartAsync([.. Enumerable.Range(1, hosts)]);
        var leader = await NodeCluster.LeaderAsync(nodes);
        await NodeCluster.AcquaintedAsync(nodes);
        foreach (var disk in disks)
        {
            await leader.Client.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, (disk == "db" ? 224 : 80) << 20, disk == "raw" ? "raw" : "cow", disk));
        }
        return new LivePool(cluster, [.. nodes.OrderBy(node => node != leader)], new LiveMachine(cluster, disks));
    }

    public static Task WaitAsync(string what, Func<bool> holds) => NodeCluster.WaitAsync(what, () => Task.FromResult(holds()));

    /// <summary>For a migration.</summary>
    public static string FreeAddress()
    {
        using var socket = NodeHost.Listen("127.0.0.1:0");
        return $"tcp:{socket.LocalEndPoint}";
    }

    /// <summary>A command, typed at the first node.</summary>
    public async Task<string> SpmAsync(string line)
    {
        var ended = await cluster.SpmAsync([.. line.Split(' '), "--url", nodes[0].Url]);
        Assert.True(ended.ExitCode == 0, $"spm {line}: {ended.Errors}");
        return ended.Output;
    }

    public async Task<T> SpmAsync<T>(string line) => JsonSerializer.Deserialize<T>(await SpmAsync(line + " --json"), WireJson.Options)!;

    /// <summary>Waits for a warning of the guest's host, and returns it.</summary>
    public async Task<string> WarningAsync(string words)
    {
        string? found = null;
        await NodeCluster.WaitAsync($"the status warns: {words}", async () =>
            (found = (await Host.Client.StatusAsync()).Warnings.FirstOrDefault(warning => warning.Contains(words))) is not null);
        return found!;
    }

    public async Task<string> AdviceAsync(string warning) => LastCommandIn(await WarningAsync(warning));

    public static string LastCommandIn(string message) => message.Split("'spm ")[^1].Split('\'')[0];

    public async Task RefusedAsync(string line, string words)
    {
        var ended = await cluster.SpmAsync([.. line.Split(' '), "--url", nodes[0].Url]);
        Assert.True(ended.ExitCode != 0 && ended.Errors.Contains(words, StringComparison.Ordinal), $"spm {line}: {ended}");
    }

    /// <summary>On the guest's first disk, unless the work names something.</summary>
    public Task<TaskReply> BeginAsync(GuestWork work) => Host.Client.BeginAsync(work is { Disks: null, Guest: null } ? work with { Disks = [guest.Disks[0]] } : work);

    /// <summary>Returns when QEMU runs the task's job, which must have a speed limit.</summary>
    public async Task<TaskReply> BeginSlowlyAsync(GuestWork work)
    {
        var task = await BeginAsync(work);
        await JobStartsAsync();
        return task;
    }

    public Task JobStartsAsync() =>
        NodeCluster.WaitAsync("the job runs", async () => (await guest.AskAsync("query-block-jobs")).GetArrayLength() > 0);

    public async Task SetJobSpeedAsync(long bytesPerSecond)
    {
        var job = (await guest.AskAsync("query-block-jobs"))[0].GetProperty("device").GetString();
        await guest.AskAsync("block-job-set-speed", new { Device = job, Speed = bytesPerSecond });
    }

    public async Task<TaskReply> UntilAsync(TaskReply task, Func<TaskReply, bool>? holds = null)
    {
        await NodeCluster.WaitAsync($"task {task.Task} ({task.Kind}) comes on", async () =>
            (task = await Host.Client.TaskAsync(task.Task, TimeSpan.FromMilliseconds(100))).HasEnded || (holds?.Invoke(task) ?? false) ? true : throw Refusal.Conflict($"{task}"));
        return task;
    }

    public async Task<TaskReply> RunAsync(GuestWork work)
    {
        var ended = await UntilAsync(await BeginAsync(work));
        Assert.True(ended.State == "done", $"{work}: {ended.Error}");
        return ended;
    }

    /// <summary>Leaves a checkpoint; nobody reads the backup.</summary>
    public async Task BackUpAsync(GuestWork.Backup work) => Assert.Null((await UntilAsync(await Host.Client.FinishBackupAsync((await BeginAsync(work)).Task))).Error);

    public async Task RefusedAsync(GuestWork work, string words) =>
        Assert.Contains(words, (await Assert.ThrowsAsync<Refusal>(async () => throw Refusal.Conflict((await UntilAsync(await BeginAsync(work))).Error ?? "it was done"))).Message);

    public async Task<IReadOnlyList<SnapshotReply>> SnapshotsAsync(string? disk = null) => (await Host.Client.AskAsync(new ListSnapshotsRequest(disk ?? guest.Disks[0]))).Snapshots;

    /// <inheritdoc cref="TestNode.RestartAsync"/>
    public async Task RestartAsync(int index, bool keepsPort = false)
    {
        nodes[index] = await nodes[index].RestartAsync(keepsPort);
        await NodeCluster.LeaderAsync(nodes);
    }

    /// <summary>No task runs, no volume is marked or half merged, and every volume belongs to a disk of the guest.</summary>
    public Task SettledAsync() => NodeCluster.WaitAsync("everything has settled", async () =>
    {
        var snapshots = (await Task.WhenAll(guest.Disks.Select(SnapshotsAsync))).SelectMany(some => some).ToList();
        var volumes = await Host.Client.AskAsync(new ListVolumesRequest());
        var running = (await Host.Client.GuestTasksAsync()).Where(task => !task.HasEnded).ToList();
        return running is [] && volumes.All(volume => volume is { State: "ready", Legality: "legal" }) && snapshots.TrueForAll(snapshot => snapshot.State == "ready")
            && volumes.Count(volume => volume.Role != "template") == guest.Disks.Length + snapshots.Count
            ? true : throw Refusal.Conflict(string.Join('\n', [.. running, .. snapshots, .. volumes]));
    });

    /// <inheritdoc cref="VerifyingGuest.WritesIn"/>
    public async Task<int> WritesInAsync(params IEnumerable<string> volumes)
    {
        List<string> files = [];
        await using var transfer = CommandPorts.OpenRemoteTransfer(TokenClient.OfUser, nodes[0].Url);
        foreach (var volume in volumes)
        {
            files.Add(cluster.Run.At($"{Guid.NewGuid()}.raw"));
            await transfer.ExportAsync(volume, files[^1], DiskFormat.Raw, new Progress<double>(), default);
        }
        var writes = VerifyingGuest.WritesIn(files);
        files.ForEach(File.Delete);
        return writes;
    }

    /// <summary>Ends the guest. It has lost no write, qemu-img finds every image whole, and nothing is left behind in QEMU or in the pool.</summary>
    public async Task VerifyAsync()
    {
        await SettledAsync();
        await guest.WritesOnAsync();
        var layers = (await Host.Client.StatusAsync()).Active;
        Assert.Equal(guest.Disks.Length, layers.Count(layer => !layer.ReadOnly));
        var filters = guest.Tuning.Filters * guest.Disks.Length;
        Assert.Equal(1 + 2 * layers.Count + filters,
            (await guest.AskAsync("query-named-block-nodes", new { Flat = true })).GetArrayLength());
        await guest.QuitAsync();
        await VerifyStoppedAsync();
    }

    public async Task VerifyStoppedAsync()
    {
        foreach (var layer in (await Host.Client.StatusAsync()).Active)
        {
            await CheckImageAsync(layer);
        }
        foreach (var disk in guest.Disks)
        {
            await Host.Client.DeactivateAsync(disk);
        }
        Assert.All(await Host.Client.AskAsync(new ListVolumesRequest()), volume => Assert.Empty(volume.ActiveOn));
        Assert.InRange(await WritesInAsync(guest.Disks), guest.Writes, guest.Writes + 1);
        Assert.DoesNotContain((await Host.Client.AskAsync(new CheckDomainRequest())).Findings, finding => !finding.Ok);
        Assert.Empty(Directory.GetFiles(cluster.Run.Path, "task-*", SearchOption.AllDirectories));
    }

    public ValueTask DisposeAsync()
    {
        guest.Dispose();
        return cluster.DisposeAsync();
    }

    async Task CheckImageAsync(ActiveVolumeReply layer)
    {
        var volume = await Host.Client.AskAsync(new GetVolumeRequest(layer.Volume));
        if (volume.Format == "raw")
        {
            return;
        }
        object file = Directory.Exists(cluster.Lun) ? new { driver = "file", filename = layer.Socket }
            : new { driver = "raw", size = layer.AllocatedBytes, file = new { driver = "nbd", export = layer.Volume, server = new { type = "unix", path = layer.Socket } } };
        var image = "json:" + JsonSerializer.Serialize(new { driver = "qcow2", backing = (string?)null, file });
        var check = await cluster.Children.RunAsync("qemu-img", ["check", image], Hang.Limit, default);
        // 3: clusters that a killed QEMU had counted and not used yet.
        Assert.True(check.ExitCode is 0 or 3, check.Excerpt);
        var info = await cluster.Children.RunAsync("qemu-img", ["info", "--output=json", image], Hang.Limit, default);
        Assert.Equal((volume.Parent, volume.VirtualSizeBytes), ((string?)JsonNode.Parse(info.Output)!["backing-filename"], (long)JsonNode.Parse(info.Output)!["virtual-size"]!));
    }
}
