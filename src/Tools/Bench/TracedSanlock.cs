using System.Diagnostics;

namespace OvirtSpm.Tools.Bench;

/// <summary>Runs a private sanlock daemon under strace, without a watchdog or memory locking, and separate from the host's own.</summary>
/// <remarks>sanlock uses libaio, which /proc/PID/io does not count; strace shows each request with its offset and length.</remarks>
sealed class TracedSanlock : IAsyncDisposable
{
    static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60), Pause = TimeSpan.FromMilliseconds(50);
    readonly string folder, file, trace;
    readonly Process strace;
    Process? holder;

    TracedSanlock(string folder, string file)
    {
        (this.folder, this.file, trace) = (folder, file, Path.Combine(folder, "strace"));
        strace = Drained(Start("strace",
            ["-f", "-y", "-qq", "-s", "4", "-e", "trace=io_submit,pread64,pwrite64,preadv,pwritev,preadv2,pwritev2", "-o", trace, Program,
                "daemon", "-D", "-w", "0", "-l", "0", "-h", "0", "-U", Environment.UserName, "-G", "root", "-e", "bench-sanlock", "-o", "1"]));
    }

    static string Program => Environment.GetEnvironmentVariable("SPM_SANLOCK") is { Length: > 0 } chosen ? chosen : "sanlock";

    /// <returns>Why sanlock cannot be measured here; null when it can.</returns>
    public static string? Missing() =>
        new[] { Program, "strace" }.FirstOrDefault(tool => !CanRun(tool)) is { } missing
            ? $"not measured: {missing} was not found; SPM_SANLOCK sets the path of sanlock"
            : null;

    /// <returns>The daemon holding host id 1; null when the tools are missing.</returns>
    public static async Task<TracedSanlock?> StartAsync(string directory, string file, CancellationToken stop)
    {
        if (Missing() is not null)
        {
            return null;
        }
        var daemon = new TracedSanlock(Directory.CreateDirectory(Path.Combine(directory, "sanlock")).FullName, file);
        try
        {
            // Retry, because the client fails immediately until the daemon's socket exists.
            await WaitAsync("sanlock's daemon to join", async () =>
                (await daemon.ClientAsync("add_lockspace", "-s", $"{LeaseBench.Lockspace}:1:{file}:0", "-o", "1")).Contains(" done 0", StringComparison.Ordinal), stop);
            return daemon;
        }
        catch
        {
            await daemon.DisposeAsync();
            throw;
        }
    }

    /// <summary>Acquires the resource, and returns when the daemon has written the leader record.</summary>
    public async Task HoldAsync(CancellationToken stop)
    {
        holder = Drained(Start(Program, ["client", "command", "-r", $"{LeaseBench.Lockspace}:{LeaseBench.TheirResource}:{file}:{LeaseBench.AreaBytes}", "-c", "/bin/sleep", "3600"]));
        await WaitAsync("sanlock's daemon to acquire", () => Task.FromResult(LeaderWrites() >= 1), stop);
    }

    /// <summary>Kills the lease holder, waits for the release and one complete renewal, and returns the I/O counts.</summary>
    public async Task<LeaseCost> EndAsync(CancellationToken stop)
    {
        holder!.Kill();
        // Poll, because sanlock's first renewal may come after ours, and even after the release.
        LeaseCost? cost = null;
        await WaitAsync("sanlock's daemon to renew and to release", () => Task.FromResult((cost = SanlockTrace.Sort(Seen(), LeaseBench.AreaBytes)) is not null), stop);
        return cost!;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in new[] { holder, strace })
        {
            if (process is { HasExited: false })
            {
                // The daemon ignores SIGTERM while it holds a lockspace, and outlives its tracer unless it is killed with it.
                await process.KillAsync(entireProcessTree: true);
            }
            process?.Dispose();
        }
    }

    int LeaderWrites() => Seen().Count(io => io.IsWrite && io.OffsetBytes == LeaseBench.AreaBytes);

    IReadOnlyList<LeaseIoRecord> Seen()
    {
        using var text = new StreamReader(new FileStream(trace, FileMode.OpenOrCreate, FileAccess.Read, FileShare.ReadWrite));
        var all = text.ReadToEnd();
        // The last line may be incomplete.
        return SanlockTrace.Read(all[..(all.LastIndexOf('\n') + 1)].Split('\n'), file);
    }

    async Task<string> ClientAsync(params string[] arguments)
    {
        var (_, output, errors) = await Start(Program, ["client", .. arguments]).CaptureAsync();
        return output + errors;
    }

    Process Start(string program, string[] arguments) => ProcessRunner.Start([program, .. arguments], failure: null, environment:
    [
        ("SANLOCK_RUN_DIR", folder), ("SANLOCK_PRIVILEGED", "0"),
        .. Environment.GetEnvironmentVariable("SPM_SANLOCK_LIB") is { Length: > 0 } libraries ? [("LD_LIBRARY_PATH", libraries)]
            : Array.Empty<(string, string?)>(),
    ]);

    /// <summary>Discards the process's output, because a full pipe would block it.</summary>
    static Process Drained(Process process)
    {
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    static async Task WaitAsync(string what, Func<Task<bool>> condition, CancellationToken stop)
    {
        var started = Stopwatch.GetTimestamp();
        while (!await condition())
        {
            if (Stopwatch.GetElapsedTime(started) > WaitTimeout)
            {
                throw Refusal.Unavailable($"timed out after {WaitTimeout.TotalSeconds:0} s waiting for {what}. Run the benchmark again, "
                    + "or run it without strace or sanlock available.");
            }
            await Task.Delay(Pause, stop);
        }
    }

    static bool CanRun(string program) =>
        program.Contains('/') ? File.Exists(program) : ProcessRunner.Find(program, "/usr/sbin", "/sbin") is not null;
}
