using System.Diagnostics;
using System.Runtime.InteropServices;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Watchdogs;
using OvirtSpm.Node.LeaseService;

namespace OvirtSpm.Node.Startup;

/// <summary>A command in a session of its own that does not outlive this process.</summary>
/// <remarks>
/// Four mechanisms stop it: signals from this process to its group; <c>setpriv --pdeathsig KILL</c> if this process is killed; a guard
/// shell, which sees EOF when this process exits and kills the group and all processes with the environment marker; and
/// <see cref="KillTimer"/>, which kills this process if it is stopped. A descendant that escapes all four still holds the
/// <see cref="InheritedLock"/>, which keeps this machine from releasing the lease.
/// </remarks>
sealed partial class HeldCommand : IHeldCommand, IDisposable
{
    const string Marker = "SPM_LEASE_HOLD";

    /// <summary>
    /// Waits for EOF, then kills the group and every process with the marker. The marker works even if this process died before sending the
    /// group id.
    /// </summary>
    const string GuardScript = """
        read -r group; read -r _
        [ -n "$group" ] && kill -KILL "-$group"
        for again in 1 2; do
            grep -la "$1" /proc/[0-9]*/environ 2>/dev/null | while IFS=/ read -r _ _ pid _; do kill -KILL "$pid"; done
        done
        """;

    static readonly TimeSpan HeirPollInterval = TimeSpan.FromMilliseconds(100);
    readonly TaskCompletionSource<int> exited = new(TaskCreationOptions.RunContinuationsAsynchronously);
    readonly ManualResetEventSlim done;
    readonly KillTimer timer;
    readonly string mark;
    readonly Process command;
    readonly Process guard;
    readonly Func<bool> hasHeirs;

    HeldCommand(Process command, Process guard, KillTimer timer, string mark, ManualResetEventSlim done, Func<bool> hasHeirs)
    {
        (this.command, this.guard, this.timer, this.mark, this.done, this.hasHeirs) = (command, guard, timer, mark, done, hasHeirs);
        _ = WaitAsync();
    }

    /// <summary>
    /// Completes when the command and all descendants that inherited its lock have exited, since they also run under the lease.
    /// </summary>
    public Task<int> Exited => exited.Task;

    /// <param name="inherit">Takes the lock that the command inherits.</param>
    /// <param name="hasHeirs">Returns whether any other process still holds that lock.</param>
    /// <param name="started">Called as soon as the command is running, even if the rest of the setup fails.</param>
    /// <exception cref="Refusal">The lease is already lost, or the command cannot be started.</exception>
    /// <exception cref="IOException">The command started, but was killed because it could not be supervised.</exception>
    public static HeldCommand Start(IReadOnlyList<string> words, IHeldLease lease, Func<InheritedLock> inherit, Func<bool> hasHeirs, Action? started = null)
    {
        var mark = Guid.NewGuid().ToString("n");
        if (lease.ExpiresAt <= TimeSpan.Zero)
        {
            throw Refusal.Unavailable($"the lease '{lease.Name}' was lost before the command was started.");
        }
        // Arm the timer first. Otherwise, stopping this process right after the start would leave the command running indefinitely.
        var timer = new KillTimer();
        timer.Arm(lease.ExpiresAt - HoldPlan.KillSelfAt(lease.IoTimeout));
        // Start the guard before taking the lock, so that it does not inherit the lock.
        var guard = StartGuard(mark);
        // The command needs its own process group, or signals to the group would also hit this process.
        var start = new ProcessStartInfo("setsid", ["setpriv", "--pdeathsig", "KILL", "--", .. words]);
        start.Environment[Marker] = mark;
        start.Environment["SPM_LEASE_NAME"] = lease.Name;
        start.Environment["SPM_LEASE_VERSION"] = $"{lease.Version}";
        (Process Command, ManualResetEventSlim Done)? running = null;
        try
        {
            using var inherited = inherit();
            running = StartOnLastingThread(start);
            started?.Invoke();
            var (command, done) = running.Value;
            guard.StandardInput.WriteLine(command.Id);
            guard.StandardInput.Flush();
            return new HeldCommand(command, guard, timer, mark, done, hasHeirs);
        }
        catch
        {
            if (running is { } orphan)
            {
                _ = kill(-orphan.Command.Id, Native.SIGKILL);
                KillStrays(mark);
                orphan.Done.Set();
                orphan.Command.Dispose();
            }
            guard.Kill();
            guard.Dispose();
            timer.Dispose();
            throw;
        }
    }

    public void Terminate() => Signal(Native.SIGTERM);

    public void Kill()
    {
        Signal(Native.SIGKILL);
        KillStrays(mark);
    }

    public void ArmKillTimer(TimeSpan at) => timer.Arm(at);

    /// <summary>Kills the command if it may still be running, because nothing supervises it afterwards.</summary>
    public void Dispose()
    {
        if (!exited.Task.IsCompletedSuccessfully)
        {
            Kill();
        }
        if (!guard.HasExited)
        {
            // Kill the guard before it sees EOF, because the group id that it would signal may have been reused.
            guard.Kill();
            guard.WaitForExit();
        }
        guard.Dispose();
        timer.Dispose();
        done.Set();
    }

    async Task WaitAsync()
    {
        try
        {
            await command.WaitForExitAsync();
            var code = command.ExitCode;
            while (hasHeirs())
            {
                await Task.Delay(HeirPollInterval);
            }
            exited.SetResult(code);
        }
        catch (Exception failed)
        {
            // It is unknown whether descendants remain. Report the failure, or the supervisor would hold the lease forever.
            exited.SetException(failed);
        }
    }

    static Process StartGuard(string mark)
    {
        var start = new ProcessStartInfo("setsid", ["sh", "-c", GuardScript, "guard", $"{Marker}={mark}"]) { RedirectStandardInput = true };
        try
        {
            return Process.Start(start)!;
        }
        catch (System.ComponentModel.Win32Exception failed)
        {
            throw Refusal.Unavailable($"setsid cannot be started ({failed.Message}): install util-linux.");
        }
    }

    /// <remarks>A group id is not reused while the group has a member. Signaling an empty group fails, which is ignored.</remarks>
    void Signal(int signal) => _ = kill(-command.Id, signal);

    static void KillStrays(string mark)
    {
        bool IsOurs(int pid) => ProcessIdentity.WasStartedWith(pid, Marker, mark);

        // Scan twice: a process has no readable environment for a moment during exec, and one may fork during the scan.
        for (var again = 0; again < 2; again++)
        {
            foreach (var entry in Directory.EnumerateDirectories("/proc"))
            {
                if (int.TryParse(Path.GetFileName(entry), out var pid) && pid != Environment.ProcessId && IsOurs(pid) && ProcessIdentity.Of(pid) is { } process)
                {
                    process.Signal(Native.SIGKILL, IsOurs);
                }
            }
        }
    }

    /// <summary>The parent death signal is tied to the forking thread, and a thread pool thread may exit at any time.</summary>
    static (Process Command, ManualResetEventSlim Done) StartOnLastingThread(ProcessStartInfo start)
    {
        var started = new TaskCompletionSource<Process>();
        var done = new ManualResetEventSlim();
        new Thread(() =>
        {
            try
            {
                started.SetResult(Process.Start(start)!);
            }
            catch (Exception failed)
            {
                started.SetException(Refusal.Unavailable($"setsid cannot be started ({failed.Message}): install util-linux."));
                return;
            }
            done.Wait();
        }) { IsBackground = true, Name = "held command" }.Start();
        return (started.Task.GetAwaiter().GetResult(), done);
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int kill(int pid, int signal);
}
