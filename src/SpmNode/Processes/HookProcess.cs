using System.ComponentModel;
using System.Diagnostics;
using System.Text;
using OvirtSpm.CommonPool.Hooks;

namespace OvirtSpm.SpmNode.Processes;

/// <summary>Runs one hook to its end, or to the end of its time.</summary>
static class HookProcess
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>For words that are in the pipe already when somebody else keeps it open.</summary>
    static readonly TimeSpan Drain = TimeSpan.FromSeconds(1);

    const int MostWords = 4096;

    /// <returns>What went wrong, as the rest of a sentence; null: nothing.</returns>
    public static async Task<string?> RunAsync(string hook, HookedChange change, TimeProvider clock, CancellationToken stop)
    {
        // A session of its own: what it starts can be ended with it, and Ctrl-C in a terminal does not end it half-way.
        var start = new ProcessStartInfo("setsid", [hook, change.Verb])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = "/",
            Environment =
            {
                ["SPM_VERB"] = change.Verb, ["SPM_DOMAIN"] = change.Domain, ["SPM_VOLUME"] = change.Volume ?? "", ["SPM_ALIAS"] = change.Alias ?? "", ["SPM_PATH"] = change.Path ?? "",
            },
        };
        using var process = Start(start);
        if (process is null)
        {
            return "was not run: setsid is missing. Install util-linux.";
        }
        process.StandardInput.Close();
        var words = new StringBuilder();
        var reading = Task.WhenAll(ReadAsync(process.StandardError, words), ReadAsync(process.StandardOutput, null));
        using var limit = new CancellationTokenSource(Limit, clock);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
        try
        {
            await process.WaitForExitAsync(ended.Token);
        }
        catch (OperationCanceledException)
        {
            Kill(process);
            await process.WaitForExitAsync(CancellationToken.None);
            stop.ThrowIfCancellationRequested();
            return $"did not exit within {Limit.TotalSeconds:0} s and was killed, along with all processes it had started. "
                + "Run longer work in the background.";
        }
        if (process.ExitCode == 0)
        {
            return null;
        }
        await Task.WhenAny(reading, Task.Delay(Drain, clock, CancellationToken.None));
        lock (words)
        {
            return words.ToString().Trim().ReplaceLineEndings(" ") is { Length: > 0 } said
                ? $"reported: {said}"
                : $"exited with {process.ExitCode} and gave no reason.";
        }
    }

    static void Kill(Process process)
    {
        try
        {
            process.Kill(entireProcessTree: true);
        }
        catch (AggregateException)
        {
            // A user's hook may have started a program with more rights than he has.
        }
        // What left its session was found as a child, what lost its parent is found by its group; the number of the group is not given again so soon.
        _ = Native.kill(-process.Id, Native.SIGKILL);
    }

    static Process? Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start);
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    /// <summary>To the end, or it would stand still with a full pipe; the first words are kept.</summary>
    static async Task ReadAsync(StreamReader from, StringBuilder? words)
    {
        var buffer = new char[1024];
        try
        {
            while (await from.ReadAsync(buffer) is > 0 and var read)
            {
                lock (words ?? (object)buffer)
                {
                    words?.Append(buffer, 0, Math.Min(read, MostWords - words.Length));
                }
            }
        }
        catch (Exception closed) when (closed is IOException or ObjectDisposedException or OperationCanceledException)
        {
            // The hook has ended; only what it left in the background would still write.
        }
    }
}
