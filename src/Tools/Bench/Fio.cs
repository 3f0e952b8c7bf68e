using System.Text.Json;

namespace OvirtSpm.Tools.Bench;

/// <summary>One kind of load on a disk.</summary>
/// <param name="Pattern">The value of fio's --rw option.</param>
sealed record DiskLoad(string Pattern, int BlockBytes, int AtOnce)
{
    public IEnumerable<string> Arguments => [$"--rw={Pattern}", $"--bs={BlockBytes}", $"--iodepth={AtOnce}"];
}

/// <summary>Runs fio in place of a guest, so that all servers get the same independent client.</summary>
sealed class Fio(ChildProcesses children, long diskBytes)
{
    static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Use huge pages, as guest memory does. With small pages, the bare file would be slower than the servers on top of it.
    /// </summary>
    static readonly Dictionary<string, string> hugePages = new() { ["GLIBC_TUNABLES"] = "glibc.malloc.hugetlb=1" };

    public static string[] OverNbd(string socket) => ["--ioengine=nbd", $"--uri=nbd+unix:///?socket={Uri.EscapeDataString(socket)}"];

    public static string[] OnFile(string path) => ["--ioengine=libaio", "--direct=1", $"--filename={path.Replace(":", "\\:", StringComparison.Ordinal)}"];

    /// <exception cref="Refusal">fio is not installed, or lacks its NBD engine.</exception>
    public async Task RequireAsync(CancellationToken stop)
    {
        if ((await children.RunAsync("fio", ["--enghelp=nbd"], RunTimeout, stop)).ExitCode != 0)
        {
            throw Refusal.Unavailable("fio with its NBD engine is required to generate the load, but is not installed. "
                + "Install the package fio (on Fedora and RHEL also fio-engine-nbd).");
        }
    }

    /// <summary>Allocates the whole disk first: reading a hole needs no I/O, and writing to one is slow.</summary>
    public Task FillAsync(string[] disk, CancellationToken stop) => RunAsync([.. disk, .. new DiskLoad("write", 1 << 20, 4).Arguments, "--end_fsync=1"], TimeSpan.Zero, stop);

    public async Task<Report> MeasureAsync(string[] disk, DiskLoad load, TimeSpan time, CancellationToken stop)
    {
        using var report = JsonDocument.Parse(await RunAsync([.. disk, .. load.Arguments, "--time_based", $"--runtime={time.TotalMilliseconds:0}ms", "--norandommap"], time, stop));
        var done = report.RootElement.GetProperty("jobs")[0].GetProperty(load.Pattern.EndsWith("read", StringComparison.Ordinal) ? "read" : "write");
        // fio reports no percentiles if the disk stalled for the whole run.
        var p99 = done.GetProperty("lat_ns").TryGetProperty("percentile", out var percentiles) ? percentiles.GetProperty("99.000000").GetDouble() / 1e6 : time.TotalMilliseconds;
        return new(done.GetProperty("total_ios").GetInt64(), done.GetProperty("iops").GetDouble(), p99);
    }

    async Task<string> RunAsync(string[] job, TimeSpan time, CancellationToken stop)
    {
        // With --thread, the job is not a child process, so it stops when fio is killed.
        var ran = await children.RunAsync(
            "fio", ["--output-format=json", "--name=disk", "--thread", "--iomem_align=2097152", "--lat_percentiles=1",
                $"--size={diskBytes}", .. job], time + RunTimeout, stop, hugePages);
        return ran.ExitCode == 0
            ? ran.Output[ran.Output.IndexOf('{', StringComparison.Ordinal)..] : throw Refusal.Unavailable($"fio failed: {ran.Message}");
    }

    public sealed record Report(long Requests, double PerSecond, double P99Milliseconds);
}
