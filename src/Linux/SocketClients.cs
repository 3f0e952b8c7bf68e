using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>Tracks the processes connected to a volume's socket, in a file beside it that survives a node restart.</summary>
/// <remarks>
/// After a node restart, an idle QEMU reconnects only with its next request. Until then it uses the disk without a connection.
/// </remarks>
sealed class SocketClients
{
    const string ReaderMark = " reader";

    readonly string path;
    readonly Lock guard = new();

    /// <summary>Clients of a previous node process that have not reconnected.</summary>
    readonly List<(ProcessIdentity Process, bool IsReader)> absent = [];

    public SocketClients(string socketPath)
    {
        path = socketPath + ".clients";
        try
        {
            foreach (var line in File.Exists(path) ? File.ReadLines(path) : [])
            {
                if (ProcessIdentity.TryParse(line) is { } process)
                {
                    absent.Add((process, line.EndsWith(ReaderMark, StringComparison.Ordinal)));
                }
            }
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The clients are recorded again when they reconnect.
        }
    }

    /// <param name="connected">The clients' pids; 0 for a process that is not visible from here.</param>
    /// <param name="readers">Those of them that may only read.</param>
    public void Changed(IReadOnlyList<int> connected, IReadOnlyList<int> readers)
    {
        lock (guard)
        {
            absent.RemoveAll(one => connected.Contains(one.Process.Pid) || !one.Process.IsAlive);
            var all = connected.Select(ProcessIdentity.Of).OfType<ProcessIdentity>()
                .Select(process => (Process: process, IsReader: readers.Contains(process.Pid))).Concat(absent).ToList();
            try
            {
                if (all.Count == 0)
                {
                    File.Delete(path);
                    return;
                }
                File.WriteAllLines(path + ".new", all.Select(one => $"{one.Process}{(one.IsReader ? ReaderMark : "")}"));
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
            Changed([], []);
        }
    }

    /// <returns>The pids of the writers that are still running but have not reconnected.</returns>
    public IReadOnlyList<int> AbsentWriters() => Absent(withReaders: false);

    /// <returns>Display names of the connected clients and of the absent ones.</returns>
    public IReadOnlyList<string> Describe(IReadOnlyList<int> connected) => [.. connected.Union(Absent(withReaders: true)).Select(Name)];

    List<int> Absent(bool withReaders)
    {
        lock (guard)
        {
            return [.. absent.Where(one => (withReaders || !one.IsReader) && one.Process.IsAlive).Select(one => one.Process.Pid)];
        }
    }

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
