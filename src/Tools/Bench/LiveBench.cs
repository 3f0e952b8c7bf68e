using System.Diagnostics;
using System.Security.Cryptography;
using OvirtSpm.Api.Client;
using OvirtSpm.DataPath.Nbd.Client;

namespace OvirtSpm.Tools.Bench;

sealed record LiveFigure(string What, double Median, double Worst, string Unit);

/// <summary>Measures live snapshots and merges with a real QEMU, whose client issues one 4 KiB write at a time.</summary>
sealed class LiveBench(NodeClient node, NbdClient disk, RunDirectory run, ChildProcesses children, CancellationToken stop)
{
    const int Snapshots = 20, Merges = 3, MergedMebibytes = 1024, MiB = 1 << 20;

    readonly List<(string What, string Unit, double Value)> seen = [];

    public static async Task<IReadOnlyList<LiveFigure>> RunAsync(Action<string> progress, CancellationToken stop)
    {
        Leftovers.Remove(progress);
        using var run = RunDirectory.Create(null, 10L << 30);
        using var children = new ChildProcesses(run);
        using var host = await BenchDomain.LeadAsync(run, children, 32L << 30, ["--io-timeout", "3"], stop);
        await using var node = new NodeClient(host.Api.Address);
        await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 8L << 30, "cow", "disk"));
        await using var qemu = await DemoQemu.StartAsync(children, run, "guest", (await node.ActivateAsync("disk", readOnly: false)).BlockDevice, stop);
        await using var disk = await qemu.OpenDiskAsync(stop);
        await node.WatchGuestAsync(new WatchGuestRequest(qemu.WatchSocket, "guest"));
        return await new LiveBench(node, disk, run, children, stop).MeasureAsync();
    }

    async Task<IReadOnlyList<LiveFigure>> MeasureAsync()
    {
        for (var round = 0; round < Snapshots; round++)
        {
            var (took, wait) = await DoAsync(new GuestWork.Snapshot("s"));
            seen.Add(("snapshot, from request to answer", "ms", took.TotalMilliseconds));
            seen.Add(("longest write during a snapshot", "ms", wait.TotalMilliseconds));
            seen.Add(("longest write during a small merge", "ms", (await DoAsync(new GuestWork.Merge("s"))).Wait.TotalMilliseconds));
        }
        var data = RandomNumberGenerator.GetBytes(MiB);
        for (var round = 1; round <= Merges; round++)
        {
            await DoAsync(new GuestWork.Snapshot("s"));
            for (var piece = 0L; piece < MergedMebibytes; piece++)
            {
                await WriteAsync((round * MergedMebibytes + piece) * MiB, data);
            }
            await disk.FlushAsync(stop);
            seen.Add(("live merge of 1 GiB into a parent that grows", "s", (await DoAsync(new GuestWork.Merge("s"))).Took.TotalSeconds));
            await PeersAsync();
        }
        return [.. seen.GroupBy(one => (one.What, one.Unit), one => Math.Round(one.Value, 2)).Select(same => new LiveFigure(same.Key.What, Percentile.Of([.. same], 0.5)!.Value, same.Max(), same.Key.Unit))];
    }

    async Task PeersAsync()
    {
        var (lower, upper, copy) = (run.At("lower"), run.At("upper"), run.At("copy"));
        await ToolAsync("qemu-img", "create", "-f", "qcow2", lower, "8G");
        await ToolAsync("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", lower, upper);
        await ToolAsync("qemu-io", "-n", "-c", $"write -P 7 0 {MergedMebibytes}M", upper);
        seen.Add(("qemu-img commit of the same, on files", "s", await ToolAsync("qemu-img", "commit", "-d", "-t", "none", upper)));
        seen.Add(("dd of the same", "s", await ToolAsync("dd", $"if={upper}", $"of={copy}", "bs=4M", $"count={MergedMebibytes / 4}", "iflag=direct", "oflag=direct", "conv=fsync")));
        Array.ForEach([lower, upper, copy], File.Delete);
    }

    /// <returns>The elapsed time in seconds.</returns>
    async Task<double> ToolAsync(string program, params string[] arguments)
    {
        var began = Stopwatch.GetTimestamp();
        return await children.RunAsync(program, arguments, TimeSpan.FromMinutes(5), stop) is { ExitCode: not 0 } failed
            ? throw Refusal.Unavailable($"{program} failed: {failed.Excerpt}") : Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    async Task<(TimeSpan Took, TimeSpan Wait)> DoAsync(GuestWork work)
    {
        var (began, longest, block) = (Stopwatch.GetTimestamp(), TimeSpan.Zero, new byte[4096]);
        var doing = EndOfAsync(work with { Disks = ["disk"] });
        while (!doing.IsCompleted)
        {
            var sent = Stopwatch.GetTimestamp();
            await WriteAsync(0, block);
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(sent).Ticks));
            await Task.Delay(1, stop);
        }
        return (await doing).Error is { } why ? throw Refusal.Unavailable(why) : (Stopwatch.GetElapsedTime(began), longest);
    }

    async Task<TaskReply> EndOfAsync(GuestWork work)
    {
        var task = await node.BeginAsync(work);
        while (!task.HasEnded)
        {
            task = await node.TaskAsync(task.Task, TimeSpan.FromMilliseconds(200));
            if (task.Guest?.Waits is { } why)
            {
                seen.Add(($"waited: {why}", "", 1));
            }
        }
        return task;
    }

    async Task WriteAsync(long offset, byte[] data)
    {
        if (await disk.WriteAsync(offset, data, stop) is not 0 and var error)
        {
            throw Refusal.Unavailable($"a guest write failed with error {error}.");
        }
    }
}
