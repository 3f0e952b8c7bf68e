using System.Diagnostics;
using System.Globalization;
using OvirtSpm.Linux;

namespace OvirtSpm.Tools.Bench;

/// <summary>What an operation has cost the command, the nodes and their QEMU tools together.</summary>
/// <param name="Flushes">The flushes that reached the storage device from any process; null if it does not count them.</param>
sealed record TransferCost(double Seconds, double CpuSeconds, long ReadBytes, long WrittenBytes, long? Flushes)
{
    const double TicksPerSecond = 100;

    /// <param name="pids">The processes to count. The kernel adds the figures of their children when those exit.</param>
    /// <param name="directory">A directory on the measured storage.</param>
    public static async Task<TransferCost> MeasureAsync(int[] pids, string directory, Func<Task> work)
    {
        var before = Now(pids, directory);
        await work();
        var after = Now(pids, directory);
        return new(
            Math.Round(after.Seconds - before.Seconds, 2), Math.Round(after.CpuSeconds - before.CpuSeconds, 2),
            after.ReadBytes - before.ReadBytes, after.WrittenBytes - before.WrittenBytes, after.Flushes - before.Flushes);
    }

    /// <remarks>Source: proc_pid_stat(5), proc_pid_io(5), and the kernel's Documentation/block/stat.rst.</remarks>
    static TransferCost Now(int[] pids, string directory)
    {
        long Io(string key) => pids.SelectMany(pid => File.ReadLines($"/proc/{pid}/io")).Select(Words).Where(line => line[0] == key)
            .Sum(line => Number(line[1]));
        var ticks = pids.Sum(pid => Words(File.ReadAllText($"/proc/{pid}/stat").Split(')')[^1])[11..15].Sum(Number));
        return new(
            Stopwatch.GetElapsedTime(0).TotalSeconds, ticks / TicksPerSecond, Io("read_bytes:"), Io("write_bytes:"), FlushesOf(directory));
    }

    static unsafe long? FlushesOf(string directory)
    {
        FileStatus status = default;
        _ = Libc.statx(Libc.AT_FDCWD, directory, 0, Libc.STATX_BASIC_STATS, &status);
        var device = $"/sys/dev/block/{status.FileSystemMajor}:{status.FileSystemMinor}/stat";
        return File.Exists(device) && Words(File.ReadAllText(device)).ElementAtOrDefault(15) is not (null or "0") and var count
            ? Number(count) : null;
    }

    static string[] Words(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    static long Number(string word) => long.Parse(word, CultureInfo.InvariantCulture);
}
