using System.Diagnostics;
using System.Text.Json;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Linux;

namespace OvirtSpm.Tools.Bench;

/// <summary>
/// Compares the time to find an image's end offset with that of <c>qemu-img check</c>. Both read the same file from the page cache.
/// </summary>
static class ImageBench
{
    const int Rounds = 200, PeerRounds = 3;

    public static async Task<ImageBenchResult> RunAsync(string path, CancellationToken stop)
    {
        var first = await EndAsync(path); // warm-up, to exclude JIT time
        var microseconds = new List<double>(Rounds);
        for (var i = 0; i < Rounds; i++)
        {
            var started = Stopwatch.GetTimestamp();
            await EndAsync(path);
            microseconds.Add(Stopwatch.GetElapsedTime(started).TotalMicroseconds);
        }
        microseconds.Sort();
        var (peerEnd, peerMilliseconds) = (0L, double.MaxValue);
        for (var i = 0; i < PeerRounds; i++)
        {
            var started = Stopwatch.GetTimestamp();
            peerEnd = await PeerAsync(path, stop);
            peerMilliseconds = Math.Min(peerMilliseconds, Stopwatch.GetElapsedTime(started).TotalMilliseconds);
        }
        var median = microseconds[Rounds / 2];
        return new ImageBenchResult(
            path, first.EndOffset, first.Reads, first.Method, Math.Round(median, 1), Math.Round(microseconds[Rounds * 99 / 100], 1), "qemu-img check",
            peerEnd, Math.Round(peerMilliseconds, 1), peerEnd == first.EndOffset, Math.Round(peerMilliseconds * 1000 / median, 1));
    }

    /// <summary>Creates a 1 TiB image with preallocated metadata: 160 MiB of tables in a sparse file.</summary>
    public static async Task<string> CreateAsync(string directory, CancellationToken stop)
    {
        var path = Path.Combine(directory, "tib1.qcow2");
        await QemuImgAsync(["create", "-q", "-f", "qcow2", "-o", "preallocation=metadata", path, "1T"], stop);
        return path;
    }

    static async Task<ImageEnd> EndAsync(string path)
    {
        using var image = ImageFile.Open(path);
        return await Qcow2End.FindAsync(image);
    }

    static async Task<long> PeerAsync(string path, CancellationToken stop)
    {
        using var report = JsonDocument.Parse(await QemuImgAsync(["check", "-f", "qcow2", "--output=json", path], stop));
        return report.RootElement.GetProperty("image-end-offset").GetInt64();
    }

    static async Task<string> QemuImgAsync(string[] arguments, CancellationToken stop)
    {
        var (code, output, complaint) = await ProcessRunner.Start(["qemu-img", .. arguments],
            _ => "qemu-img is not installed; the benchmark uses it for comparison. Install qemu-utils.").CaptureAsync(stop);
        // Exit codes 2 (corruption) and 3 (leaks) still produce a report.
        return code is 0 or 2 or 3 ? output : throw Refusal.Unavailable($"qemu-img {arguments[0]} failed: {complaint.Trim()}");
    }
}

/// <summary>What <c>spm bench image --json</c> prints for each image.</summary>
sealed record ImageBenchResult(
    string File, long EndOffset, int Reads, EndMethod Method, double P50Microseconds, double P99Microseconds, string Peer, long PeerEndOffset, double PeerMilliseconds,
    bool SameEnd, double Ratio);
