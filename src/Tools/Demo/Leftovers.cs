namespace OvirtSpm.Tools.Demo;

/// <summary>Removes the processes and directories that killed runs left behind.</summary>
/// <remarks>
/// A process is a leftover if its initial environment names one of our run directories whose owner is dead; only that run sets this value.
/// Loop devices need no cleanup, because the kernel detaches them when their last user closes them.
/// </remarks>
static class Leftovers
{
    /// <summary>A directory without an owner file may still be being created, until it reaches this age.</summary>
    static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(1);

    /// <param name="report">Receives one line for each item removed.</param>
    public static void Remove(Action<string> report)
    {
        foreach (var directory in RunDirectory.Places().SelectMany(place => Directory.EnumerateDirectories(place, RunDirectory.Prefix + "*")))
        {
            if (OwnDirectory.IsOurs(directory) && OwnerIsDead(directory))
            {
                foreach (var pid in KillChildren(directory))
                {
                    report($"killed process {pid}, left by an earlier run in {directory}");
                }
                Mounts.Remove(Path.Combine(directory, RunDirectory.MountPoint));
                OwnDirectory.RemoveTree(directory);
                report($"removed {directory}, left by an earlier run");
            }
        }
    }

    /// <returns>The pids of the processes that belonged to the run and were killed.</returns>
    public static IReadOnlyList<int> KillChildren(string directory)
    {
        var killed = new List<int>();
        // Repeat until none is found, because a process may have forked just before it was killed.
        for (var before = -1; before != killed.Count;)
        {
            before = killed.Count;
            foreach (var entry in Directory.EnumerateDirectories("/proc"))
            {
                if (int.TryParse(Path.GetFileName(entry), out var pid)
                    && pid != Environment.ProcessId
                    && BelongsTo(pid, directory)
                    && ProcessIdentity.Of(pid) is { } process
                    && process.Signal(Native.SIGKILL, same => BelongsTo(same, directory)))
                {
                    killed.Add(pid);
                    WaitForEnd(process);
                }
            }
        }
        return killed;
    }

    static bool BelongsTo(int pid, string directory) => ProcessIdentity.WasStartedWith(pid, RunDirectory.Marker, directory);

    static bool OwnerIsDead(string directory)
    {
        try
        {
            var fields = File.ReadAllText(Path.Combine(directory, RunDirectory.OwnerFile)).Split(' ', 3, StringSplitOptions.TrimEntries);
            return fields.Length == 3 && ProcessIdentity.TryParse($"{fields[0]} {fields[1]}") is { } owner
                ? fields[2] != OwnDirectory.BootId() || !owner.IsAlive
                : IsOld(directory);
        }
        catch (IOException)
        {
            return IsOld(directory);
        }
    }

    static bool IsOld(string directory) => DateTime.UtcNow - Directory.GetLastWriteTimeUtc(directory) > GracePeriod;

    static void WaitForEnd(ProcessIdentity process)
    {
        for (var attempt = 0; process.IsAlive && attempt < 200; attempt++)
        {
            Thread.Sleep(5);
        }
    }
}
