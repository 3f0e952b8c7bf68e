using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>The processes that have a volume's socket open, kept beside it for the node's next life.</summary>
/// <remarks>An idle QEMU whose node was restarted connects again only with its next request. Until then it has the disk, and no connection.</remarks>
sealed class SocketClients
{
    readonly string path;
    readonly Lock guard = new();

    /// <summary>Of a former life, and not seen since.</summary>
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
            // They are known again as soon as they connect.
        }
    }

    /// <param name="connected">0 for one that cannot be seen from here.</param>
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
                // The volume is served all the same; only the next life of the node will not know them.
            }
        }
    }

    /// <returns>For people: the connected ones, and those that still run and have not come back.</returns>
    public IReadOnlyList<string> Describe(IReadOnlyList<int> connected)
    {
        lock (guard)
        {
            return [.. connected.Concat(absent.Where(process => process.IsAlive).Select(process => process.Pid)).Distinct().Select(Name)];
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
