using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>Tracks the processes connected to a volume's socket, in a file beside it that survives a node restart.</summary>
/// <remarks>
/// After a node restart, an idle QEMU reconnects only with its next request. Until then it uses the disk without a connection.
/// </remarks>
sealed class SocketClients
{
    readonly string path;
    readonly Lock guard = new();

    /// <summary>Clients of a previous node process that have not reconnected.</summary>
    readonly List<ProcessIdentity> absent = [];

    public SocketClients(string socketPath)
    {
        path = socketPath + ".clients";
        try
        {
            absent.AddRange(File.Exists(path) ? File.ReadLines(path).Select(ProcessIdentity.TryParse).OfType<ProcessIdentity>() : []);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The clients are recorded again when they reconnect.
        }
    }

    /// <param name="connected">The clients' pids; 0 for a process that is not visible from here.</param>
    public void Changed(IReadOnlyList<int> connected)
    {
        lock (guard)
        {
            absent.RemoveAll(process => connected.Contains(process.Pid) || !process.IsAlive);
            var all = connected.Select(ProcessIdentity.Of).OfType<ProcessIdentity>().Concat(absent).ToList();
            try
            {
                if (all.Count == 0)
                {
                    File.Delete(path);
                    return;
                }
                File.WriteAllLines(path + ".new", all.Select(process => $"{process}"));
                File.Move(path + ".new", path, overwrite: true);
            }
            catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
            {
                // Best effort: the volume is still served, but a restarted node will not know its idle clients.
            }
        }
    }

    public void Forget()
    {
        lock (guard)
        {
            absent.Clear();
            Changed([]);
        }
    }

    /// <returns>The pids of the clients that are still running but have not reconnected.</returns>
    public IReadOnlyList<int> Absent()
    {
        lock (guard)
        {
            return [.. absent.Where(process => process.IsAlive).Select(process => process.Pid)];
        }
    }

    /// <returns>Display names of the connected clients and of the absent ones.</returns>
    public IReadOnlyList<string> Describe(IReadOnlyList<int> connected) => [.. connected.Union(Absent()).Select(Name)];

    static string Name(int pid)
    {
        try
        {
            return pid == 0 ? "a program" : $"process {pid} ({File.ReadAllText($"/proc/{pid}/comm").Trim()})";
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return $"process {pid}";
        }
    }
}
