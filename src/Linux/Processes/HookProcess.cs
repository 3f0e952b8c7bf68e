using System.ComponentModel;
using System.Diagnostics;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Linux.Processes;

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
        using var process = Start(["setsid", hook, change.Verb], change);
        if (process is null)
        {
            return "was not run: setsid is missing. Install util-linux.";
        }
        var words = new CapturedOutput(process.StandardError, MostWords);
        _ = new CapturedOutput(process.StandardOutput, mostCharacters: 0);
        using var limit = new CancellationTokenSource(Limit, clock);
        if (!await process.WaitOrKillAsync(stop, limit.Token, () => Kill(process)))
        {
            return $"did not exit within {Limit.TotalSeconds:0} s and was killed, along with all processes it had started. "
                + "Run longer work in the background.";
        }
        return process.ExitCode == 0 ? null
            : (await words.AllAsync(clock, Drain)).ReplaceLineEndings(" ") is { Length: > 0 } said ? $"reported: {said}"
            : $"exited with {process.ExitCode} and gave no reason.";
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

    static Process? Start(string[] command, HookedChange change)
    {
        try
        {
            return ProcessRunner.Start(command, failure: null, "/",
            [
                ("SPM_VERB", change.Verb), ("SPM_DOMAIN", change.Domain), ("SPM_VOLUME", change.Volume ?? ""),
                ("SPM_ALIAS", change.Alias ?? ""), ("SPM_PATH", change.Path ?? ""),
            ]);
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
