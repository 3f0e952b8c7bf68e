using System.Diagnostics;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Tools.Bench;

/// <summary>Measures the storage's own rate for writing random data to a new file in sequence, with direct I/O and one flush.</summary>
static class WriteRate
{
    const int RequestBytes = 16 << 20, O_WRONLY = 1;

    /// <param name="path">A file that does not exist. It is deleted afterwards.</param>
    /// <param name="bytes">A multiple of 1 MiB.</param>
    /// <returns>Bytes per second.</returns>
    public static double Measure(string path, long bytes, CancellationToken stop)
    {
        using var buffer = AlignedBufferPool.Shared.Rent(RequestBytes);
        Random.Shared.NextBytes(buffer.Memory.Span);
        using var file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.Write, options: FileOptions.DeleteOnClose);
        using var twin = new DirectTwin(file, O_WRONLY);
        var began = Stopwatch.GetTimestamp();
        for (var at = 0L; at < bytes; at += RequestBytes)
        {
            stop.ThrowIfCancellationRequested();
            var data = buffer.Memory[..(int)Math.Min(RequestBytes, bytes - at)];
            RandomAccess.Write(twin.For(at, data) ?? file, data.Span, at);
        }
        FileFlush.ToStorage(file, "the test file");
        return bytes / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
