using System.Runtime.InteropServices;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>A shell that outlives the node with one descriptor as its standard input, which it never reads or writes.</summary>
/// <param name="pidFile">The process exits by itself when this file is gone.</param>
sealed unsafe partial class KeeperProcess(string pidFile)
{
    const long PidfdGetfd = 438;
    const string Script = """exec >/dev/null 2>&1; cd /; while [ -e "$1" ]; do sleep 10; done""";

    /// <summary>The keeper process in the pid file, or null if there is none from this boot. It may have been killed since.</summary>
    public ProcessIdentity? Recorded =>
        File.Exists(pidFile) && File.ReadAllText(pidFile) is var text && text.EndsWith(OwnDirectory.BootId(), StringComparison.Ordinal)
            ? ProcessIdentity.TryParse(text) : null;

    public void Start(int descriptor)
    {
        File.WriteAllText(pidFile, "");
        var pid = Spawn(descriptor, ["setsid", "sh", "-c", Script, "spm-watchdog-keeper", Path.GetFullPath(pidFile)]);
        var identity = ProcessIdentity.Of(pid);
        new Thread(() => _ = waitpid(pid, null, 0)) { IsBackground = true, Name = "watchdog keeper" }.Start();
        File.WriteAllText(pidFile, $"{identity} {OwnDirectory.BootId()}");
    }

    /// <returns>A duplicate of the descriptor; null if no process has it.</returns>
    public int? Take()
    {
        if (Recorded is not { } keeper)
        {
            return null;
        }
        using var process = new DeviceHandle((int)Native.syscall(Native.PidfdOpen, keeper.Pid, 0, 0, 0));
        return !keeper.IsAlive ? null
            : Native.syscall(PidfdGetfd, process.Descriptor, 0, 0, 0) is >= 0 and var descriptor ? (int)descriptor
            : throw new IOException($"pidfd_getfd failed for process {keeper.Pid}: {Errno.Text(Marshal.GetLastPInvokeError())}");
    }

    public void Stop()
    {
        var keeper = Recorded;
        File.Delete(pidFile);
        // Kill the process group, which includes the shell's 'sleep'. The group does not exist until setsid has run, so fall back to the
        // process.
        if (keeper is { IsAlive: true } running && Native.kill(-running.Pid, Native.SIGKILL) != 0)
        {
            running.Signal(Native.SIGKILL);
        }
    }

    /// <summary>Process.Start could pass the descriptor only by exposing it to every child that starts at the same time.</summary>
    static int Spawn(int input, string[] command)
    {
        string?[] environment = ["PATH=/usr/bin:/bin", null];
        // posix_spawn_file_actions_t is opaque, and has 80 bytes in glibc and musl.
        var actions = stackalloc long[32];
        _ = posix_spawn_file_actions_init(actions);
        var (pid, errno) = (0, posix_spawn_file_actions_adddup2(actions, input, 0));
        errno = errno != 0 ? errno : posix_spawnp(&pid, command[0], actions, null, [.. command, null], environment);
        _ = posix_spawn_file_actions_destroy(actions);
        return errno == 0 ? pid : throw new IOException($"{command[0]} cannot be started: {Errno.Text(errno)}");
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int posix_spawnp(int* pid, string file, void* actions, void* attributes, string?[] argv, string?[] envp);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_init(void* actions);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_adddup2(void* actions, int from, int to);

    [LibraryImport("libc")]
    private static partial int posix_spawn_file_actions_destroy(void* actions);

    [LibraryImport("libc")]
    private static partial int waitpid(int pid, int* status, int options);
}
