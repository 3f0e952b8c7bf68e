using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;

namespace OvirtSpm.Linux.Processes;

/// <summary>Starts processes, waits for them and kills them. Both outputs are pipes, which the caller must read.</summary>
static class ProcessRunner
{
    /// <param name="command">The program and its arguments.</param>
    /// <param name="failure">Builds the message of the <see cref="Refusal"/> that is thrown if the program cannot be started.</param>
    /// <param name="directory">The working directory; if empty, that of this process.</param>
    /// <param name="environment">Changes to the inherited environment; a null value removes the variable.</param>
    /// <param name="keepInputOpen">Keeps the child's standard input open for the caller to write to.</param>
    /// <exception cref="Win32Exception">The program cannot be started, and <paramref name="failure"/> is null.</exception>
    public static Process Start(
        string[] command, Func<string, string>? failure, string directory = "", (string, string?)[]? environment = null,
        bool keepInputOpen = false)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = directory,
        };
        foreach (var (name, value) in environment ?? [])
        {
            start.Environment[name] = value;
        }
        try
        {
            var process = Process.Start(start)!;
            ProcessLog.Started(process, command);
            if (!keepInputOpen)
            {
                process.StandardInput.Close();
            }
            return process;
        }
        catch (Win32Exception failed) when (failure is not null)
        {
            throw Refusal.Unavailable(failure(failed.Message));
        }
    }

    /// <summary>Searches PATH, and then <paramref name="otherFolders"/>.</summary>
    public static string? Find(string program, params string[] otherFolders) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':', StringSplitOptions.RemoveEmptyEntries).Concat(otherFolders)
            .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);

    /// <summary>Reads both outputs to their end and disposes of the process. Cancellation kills it without waiting for its exit.</summary>
    public static async Task<(int ExitCode, string Output, string Errors)> CaptureAsync(
        this Process process, CancellationToken stop = default)
    {
        using var owned = process;
        try
        {
            var (output, errors) = (process.StandardOutput.ReadToEndAsync(stop), process.StandardError.ReadToEndAsync(stop));
            await process.WaitForExitAsync(stop);
            ProcessLog.Exited(process);
            return (process.ExitCode, await output, await errors);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            throw;
        }
    }

    /// <summary>Waits for the process to exit. On a timeout or cancellation, kills it and waits until it is gone.</summary>
    /// <param name="kill">Replaces the default, which kills only the process itself.</param>
    /// <returns>False when <paramref name="timeout"/> ended the wait; <paramref name="stop"/> throws instead.</returns>
    public static async Task<bool> WaitOrKillAsync(
        this Process process, CancellationToken stop, CancellationToken timeout = default, Action? kill = null)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, timeout);
        try
        {
            await process.WaitForExitAsync(ended.Token);
            ProcessLog.Exited(process);
            return true;
        }
        catch (OperationCanceledException)
        {
            (kill ?? process.Kill)();
            await process.WaitForExitAsync(CancellationToken.None);
            ProcessLog.Exited(process);
            stop.ThrowIfCancellationRequested();
            return false;
        }
    }

    /// <summary>Kills the process and waits for it to exit.</summary>
    public static Task KillAsync(this Process process, bool entireProcessTree = false)
    {
        process.Kill(entireProcessTree);
        return process.WaitForExitAsync();
    }

    /// <summary>Starts processes that the kernel kills when this object is disposed of or this process dies, even by SIGKILL.</summary>
    /// <remarks>The parent death signal is tied to the *thread* that forked, so one dedicated thread starts all of them.</remarks>
    public sealed class Parent : IDisposable
    {
        readonly BlockingCollection<Action> starts = [];

        public Parent(string name) => new Thread(() =>
        {
            foreach (var start in starts.GetConsumingEnumerable())
            {
                start();
            }
        }) { IsBackground = true, Name = name }.Start();

        /// <summary>Like <see cref="Start"/>, through setpriv.</summary>
        /// <param name="command">Further options for setpriv, <c>--</c>, the program and its arguments.</param>
        /// <param name="risk">Completes the sentence "Without setpriv …".</param>
        public Task<Process> StartAsync(
            string[] command, string risk, string directory, (string, string?)[]? environment = null, bool keepInputOpen = false)
        {
            var started = new TaskCompletionSource<Process>(TaskCreationOptions.RunContinuationsAsynchronously);
            var caller = ExecutionContext.Capture()!;
            // The caller's context labels the log line with its request or task.
            starts.Add(() => ExecutionContext.Run(caller, _ =>
            {
                try
                {
                    var process = Start(["setpriv", "--pdeathsig", "KILL", .. command],
                        why => $"setpriv cannot be started ({why}): install util-linux. Without it {risk}.",
                        directory, environment, keepInputOpen);
                    OomScore.Unprotect(process.Id);
                    started.SetResult(process);
                }
                catch (Exception failed)
                {
                    started.SetException(failed);
                }
            }, null));
            return started.Task;
        }

        public void Dispose() => starts.CompleteAdding();
    }
}
