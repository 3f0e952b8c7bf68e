using System.ComponentModel;
using System.Diagnostics;
using OvirtSpm.VolumeOps.Hooks;

namespace OvirtSpm.Linux.Processes;

/// <summary>Runs one hook with a timeout.</summary>
static class HookProcess
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>How long to wait for remaining output if a descendant keeps the pipe open.</summary>
    static readonly TimeSpan Drain = TimeSpan.FromSeconds(1);

    const int MaxErrorChars = 4096;

    /// <returns>The failure, worded to follow "the hook NAME"; null on success.</returns>
    public static Task<string?> RunAsync(string hook, HookedChange change, TimeProvider clock, CancellationToken stop) => RunAsync(
        hook, change.Verb,
        [
            ("SPM_VERB", change.Verb), ("SPM_DOMAIN", change.Domain), ("SPM_VOLUME", change.Volume ?? ""),
            ("SPM_ALIAS", change.Alias ?? ""), ("SPM_PATH", change.Path ?? ""),
        ],
        clock, stop);

    /// <returns>The failure, worded to follow "the hook NAME"; null on success.</returns>
    public static async Task<string?> RunAsync(
        string hook, string argument, (string, string?)[] variables, TimeProvider clock, CancellationToken stop)
    {
        // In its own session, the hook can be killed with its descendants, and Ctrl-C in the terminal does not reach it.
        using var process = Start(["setsid", hook, argument], variables);
        if (process is null)
        {
            return "was not run: setsid is missing. Install util-linux.";
        }
        OomScore.Unprotect(process.Id);
        var errors = new CapturedOutput(process.StandardError, MaxErrorChars);
        _ = new CapturedOutput(process.StandardOutput, mostCharacters: 0);
        using var limit = new CancellationTokenSource(Limit, clock);
        if (!await process.WaitOrKillAsync(stop, limit.Token, () => Kill(process)))
        {
            return $"did not exit within {Limit.TotalSeconds:0} s and was killed, along with all processes it had started. "
                + "Run longer work in the background.";
        }
        return process.ExitCode == 0 ? null
            : (await errors.AllAsync(clock, Drain)).ReplaceLineEndings(" ") is { Length: > 0 } message ? $"reported: {message}"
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
            // A hook may have started a more privileged process, which this user cannot kill.
        }
        // Killing the tree covers children that left the session; killing the group covers orphans. Its id is not reused this soon.
        _ = Native.kill(-process.Id, Native.SIGKILL);
    }

    static Process? Start(string[] command, (string, string?)[] variables)
    {
        try
        {
            return ProcessRunner.Start(command, failure: null, "/", variables);
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
