using System.Diagnostics;

namespace OvirtSpm.Tools.Demo;

/// <summary>Starts programs that die with the demo in every case, its own SIGKILL included.</summary>
/// <remarks>
/// Three nets, one below the other: <see cref="Dispose"/> kills what still runs; <c>setpriv --pdeathsig KILL</c> has the kernel do it when the
/// demo is gone; and what slips through (a demo killed between fork and setpriv) carries <see cref="RunDirectory.Marker"/> and is found by the
/// next run.
/// </remarks>
sealed class ChildProcesses(RunDirectory run) : IDisposable
{
    // lvm2 lives in sbin, which a plain user's search path leaves out.
    static readonly string[] SystemFolders = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

    readonly ProcessRunner.Parent parent = new("demo children");
    readonly List<ChildProcess> children = [];

    /// <param name="name">For people, and for the log.</param>
    /// <exception cref="Refusal">The program is not there or cannot be run.</exception>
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

    /// <summary>Runs a program to its end, at most <paramref name="patience"/> long.</summary>
    /// <exception cref="Refusal">The program is not there, cannot be run, or does not end.</exception>
    public async Task<ToolOutcome> RunAsync(
        string program, IEnumerable<string> arguments, TimeSpan patience, CancellationToken stop, IReadOnlyDictionary<string, string>? environment = null)
    {
        // setpriv reports a missing program as not executable if PATH has a directory that the user cannot search.
        if (ProcessRunner.Find(program, SystemFolders) is null)
        {
            return new(ToolOutcome.Missing, "", $"{program} is not installed");
        }
        var process = await SpawnAsync(program, arguments, environment?.Select(one => (one.Key, (string?)one.Value)) ?? []);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(patience);
        try
        {
            var (code, output, errors) = await process.CaptureAsync(limit.Token);
            return new(code, output, errors);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw Refusal.Unavailable($"{program} did not exit within {patience.TotalSeconds:0} s and was killed.");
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
        // Children of children (qemu-img under a node): a node that was killed could not end them.
        Leftovers.KillChildren(run.Path);
    }

    Task<Process> SpawnAsync(string program, IEnumerable<string> arguments, IEnumerable<(string, string?)> environment) =>
        parent.StartAsync(["--", program, .. arguments], "a killed demo would leave its processes behind", "/",
        [
            (RunDirectory.Marker, run.Path),
            ("PATH", $"{Environment.GetEnvironmentVariable("PATH")}:{string.Join(':', SystemFolders)}"),
            // What is set for a node of this machine must not reach the demo's nodes.
            .. Environment.GetEnvironmentVariables().Keys.Cast<string>()
                .Where(name => name.StartsWith("SPM__", StringComparison.OrdinalIgnoreCase)).Select(name => (name, (string?)null)),
            .. environment,
        ]);

    static async Task LogAsync(Process process, string path)
    {
        await using var log = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, 1);
        // Both pipes are emptied: a full one would stop the child in the middle of its work.
        await Task.WhenAll(process.StandardError.BaseStream.CopyToAsync(log), process.StandardOutput.BaseStream.CopyToAsync(log));
    }
}
