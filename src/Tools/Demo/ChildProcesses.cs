using System.Diagnostics;

namespace OvirtSpm.Tools.Demo;

/// <summary>Starts child processes that do not outlive the demo, even if it is killed with SIGKILL.</summary>
/// <remarks>
/// There are three safeguards. <see cref="Dispose"/> kills the remaining children. <c>setpriv --pdeathsig KILL</c> makes the kernel kill
/// them when the demo dies. If the demo is killed between fork and setpriv, the next run finds the child by
/// <see cref="RunDirectory.Marker"/>.
/// </remarks>
sealed class ChildProcesses(RunDirectory run) : IDisposable
{
    // lvm2 is installed in sbin, which is not in an ordinary user's PATH.
    static readonly string[] SystemFolders = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

    readonly ProcessRunner.Parent parent = new("demo children");
    readonly List<ChildProcess> children = [];

    /// <param name="name">Used in messages, and as the name of the log file.</param>
    /// <exception cref="Refusal">The process cannot be started.</exception>
    public async Task<ChildProcess> StartAsync(string name, string program, params IEnumerable<string> arguments)
    {
        var process = await SpawnAsync(program, arguments, []);
        var identity = ProcessIdentity.Of(process.Id) ?? new ProcessIdentity(process.Id, 0);
        var child = new ChildProcess(name, process, identity, LogAsync(process, run.Log(name)));
        lock (children)
        {
            children.Add(child);
        }
        return child;
    }

    /// <summary>Runs a program and waits for it to exit, for at most <paramref name="timeout"/>.</summary>
    /// <exception cref="Refusal">The process cannot be started, or does not exit in time.</exception>
    public async Task<ToolOutcome> RunAsync(
        string program, IEnumerable<string> arguments, TimeSpan timeout, CancellationToken stop,
        IReadOnlyDictionary<string, string>? environment = null)
    {
        // setpriv reports a missing program as not executable if PATH has a directory that the user cannot search.
        if (ProcessRunner.Find(program, SystemFolders) is null)
        {
            return new(ToolOutcome.Missing, "", $"{program} is not installed");
        }
        var process = await SpawnAsync(program, arguments, environment?.Select(one => (one.Key, (string?)one.Value)) ?? []);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeout);
        try
        {
            var (code, output, errors) = await process.CaptureAsync(limit.Token);
            return new(code, output, errors);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Refusal.Unavailable($"{program} did not exit within {timeout.TotalSeconds:0} s and was killed.");
        }
    }

    public void Dispose()
    {
        lock (children)
        {
            children.ForEach(child => child.Kill());
            children.ForEach(child => child.Dispose());
            children.Clear();
        }
        parent.Dispose();
        // Also kill grandchildren, such as a node's qemu-img, which a killed node could not stop.
        Leftovers.KillChildren(run.Path);
    }

    Task<Process> SpawnAsync(string program, IEnumerable<string> arguments, IEnumerable<(string, string?)> environment) =>
        parent.StartAsync(["--", program, .. arguments], "a killed demo would leave its processes behind", "/",
        [
            (RunDirectory.Marker, run.Path),
            ("PATH", $"{Environment.GetEnvironmentVariable("PATH")}:{string.Join(':', SystemFolders)}"),
            // Settings for this machine's real node must not reach the demo's nodes.
            .. Environment.GetEnvironmentVariables().Keys.Cast<string>()
                .Where(name => name.StartsWith("SPM__", StringComparison.OrdinalIgnoreCase)).Select(name => (name, (string?)null)),
            .. environment,
        ]);

    static async Task LogAsync(Process process, string path)
    {
        await using var log = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, 1);
        // Drain both pipes, because a full one would block the child.
        await Task.WhenAll(process.StandardError.BaseStream.CopyToAsync(log), process.StandardOutput.BaseStream.CopyToAsync(log));
    }
}
