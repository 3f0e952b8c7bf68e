using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Maps;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Storage.Block.Kernel;

/// <summary>
/// Enforces R31 when the node is killed or hangs: a shell in its own session fails the writes that are held in the kernel.
/// </summary>
/// <remarks>
/// The node sends a heartbeat every second. When it stops, the shell resumes the holds, whose "error" tables fail the requests (R17); a
/// recovered or restarted node suspends them again. If the node exits, the shell first waits up to one hold limit for a restart, and then
/// exits too. A write thus waits at most one more hold limit, or <see cref="MinSilence"/> if that is longer, and at most 115 s in total,
/// unless a restarted node is also slow to take it over.
/// The guard is a shell because a second .NET process would cost another runtime on each host, and could hang in the same way. The kernel
/// has no timer that resumes a map.
/// </remarks>
sealed class HoldGuard : IDisposable
{
    static readonly TimeSpan Beat = TimeSpan.FromSeconds(1);

    /// <summary>The minimum heartbeat timeout, so that a busy node is not mistaken for a hung one.</summary>
    static readonly TimeSpan MinSilence = TimeSpan.FromSeconds(5);

    /// <summary>Below the 120 s after which a Linux guest reports hung tasks.</summary>
    static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(115);

    const string IsReady = "ready";

    /// <summary>
    /// Arguments: the heartbeat timeout and the wait for a restart (both in seconds), the lock file of a running node, the UUID prefix of
    /// the maps, and the dmsetup command. An inactive table is cleared before the resume, because it may be outdated.
    /// </summary>
    const string Script = $$"""
        for tool in flock "$5"; do
            command -v "$tool" >/dev/null || { echo "$tool not found"; exit 1; }
        done
        echo {{IsReady}}
        exec >/dev/null 2>&1
        while :; do
            read -r -t "$1" _; heard=$?
            [ $heard -eq 0 ] && continue
            if [ $heard -le 128 ]; then
                sleep "$2"
                flock -n "$3" true
                [ $? -eq 1 ] && exit 0
            fi
            "$5" info -c --noheadings --separator ' ' -o attr,uuid,name | while read -r state uuid name; do
                case "$uuid $state" in "$4"*{{TailLayers.Hold}}*' 'L?s*) "$5" clear "$name"; "$5" resume --noudevrules --noudevsync "$name" ;; esac
            done
            [ $heard -gt 128 ] || exit 0
        done
        """;

    /// <summary>
    /// Keeps the pipes of disposed guards open until this process exits. A shell that then finds the lock held knows that it belongs to a
    /// restarted node.
    /// </summary>
    static readonly ConcurrentBag<Process> Left = [];

    readonly Lock gate = new();
    readonly Func<Process> launch;
    readonly ITimer timer;
    readonly Func<bool> isServing;
    readonly ILogger log;
    Process shell;
    string? missing;
    bool isDisposed;

    HoldGuard(Func<Process> launch, Func<bool> isServing, TimeProvider clock, ILogger log)
    {
        (this.launch, this.isServing, this.log, shell) = (launch, isServing, log, launch());
        timer = clock.CreateTimer(_ => SendHeartbeat(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        timer.Change(Beat, Timeout.InfiniteTimeSpan);
    }

    /// <param name="lockFile">A file that a running node keeps locked.</param>
    /// <param name="maps">The UUID prefix of the domain's maps.</param>
    /// <param name="isServing">Whether the node is handling held writes itself. Heartbeats are sent only while it is.</param>
    /// <exception cref="Refusal">The shell cannot be started, or a tool is missing.</exception>
    public static HoldGuard Start(
        TimeSpan holdLimit, string lockFile, string maps, Func<bool> isServing, TimeProvider clock, ILogger log, string dmsetup = "dmsetup")
    {
        var restartWait = holdLimit < LongestWait - holdLimit ? holdLimit : LongestWait - holdLimit;
        var silence = restartWait > MinSilence ? restartWait : MinSilence;
        string[] arguments = ["bash", "-c", Script, "spm-hold-guard", Seconds(silence), Seconds(restartWait), lockFile, maps, dmsetup];
        return new HoldGuard(() => Launch(arguments), isServing, clock, log);
    }

    /// <returns>A missing program that <see cref="Start"/> requires; null if all are installed.</returns>
    public static string? MissingTool() => Array.Find(["setsid", "bash", "flock", "dmsetup"], tool => ProcessRunner.Find(tool) is null);

    /// <summary>Completes when the shell has exited.</summary>
    public Task Ended => shell.WaitForExitAsync();

    internal void Kill() => shell.Kill();

    /// <summary>Stops the heartbeats. The shell keeps running, and cleans up after this process has exited.</summary>
    public void Dispose()
    {
        lock (gate)
        {
            isDisposed = true;
            timer.Dispose();
            Left.Add(shell);
        }
    }

    /// <summary>Closes the shell's pipe, as the exit of this process would.</summary>
    internal void Leave()
    {
        Dispose();
        shell.StandardInput.BaseStream.Dispose();
    }

    void SendHeartbeat()
    {
        lock (gate)
        {
            if (isDisposed)
            {
                return;
            }
            try
            {
                if (shell.HasExited)
                {
                    Replace();
                }
                else if (isServing())
                {
                    shell.StandardInput.BaseStream.Write("\n"u8);
                }
            }
            catch (IOException)
            {
                // The shell has just died; the next heartbeat replaces it.
            }
            timer.Change(Beat, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Starts a new shell after the previous one was killed.</summary>
    void Replace()
    {
        try
        {
            var next = launch();
            shell.Dispose();
            shell = next;
            missing = null;
            log.Warn("the guard process, which releases held writes if this node cannot, was killed; a new one has been started.");
        }
        catch (Refusal refused) when (refused.Message == missing)
        {
            // Already logged; the next heartbeat retries.
        }
        catch (Refusal refused)
        {
            log.Warn(missing = refused.Message);
        }
    }

    static Process Launch(string[] arguments)
    {
        try
        {
            var shell = Process.Start(new ProcessStartInfo("setsid", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
            return shell.StandardOutput.ReadLine() is var line && line == IsReady ? shell : throw Refused(line ?? "bash not found");
        }
        catch (Win32Exception failed)
        {
            throw Refused(failed.Message);
        }
    }

    static Refusal Refused(string why) => Refusal.Unavailable(
        $"cannot start the guard process, which releases held writes if this node cannot ({why}): install bash, util-linux (setsid, "
            + "flock) and dmsetup, or omit --tail.");

    static string Seconds(TimeSpan time) => time.TotalSeconds.ToString(CultureInfo.InvariantCulture);
}
