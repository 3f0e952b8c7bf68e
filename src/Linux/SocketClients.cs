using Microsoft.Extensions.Logging;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux;

/// <summary>Records the processes that use a volume's socket, and their rights, in a file beside it that survives a node restart.</summary>
/// <remarks>
/// After a node restart, an idle QEMU reconnects only with its next request. Until then it uses the disk without a connection. A line of
/// the file has a pid and its start time, and then <c>writer</c>, <c>reader</c> or <c>denied</c> once its right is decided.
/// </remarks>
sealed class SocketClients : INbdClients, IDisposable
{
    const int Nobody = -1;

    static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    readonly string path;
    readonly ILogger log;
    readonly Lock guard = new();
    readonly Dictionary<int, Client> clients = [];

    /// <summary>Also has the running processes that have closed the socket.</summary>
    readonly HashSet<ProcessIdentity> visitors = [];

    /// <summary>Spares each write the lock while no other client may write.</summary>
    volatile int soleWriter = Nobody;

    int[] present = [];
    Timer? retry;
    bool isDisposed;

    public SocketClients(string socketPath, ILogger log)
    {
        (path, this.log) = (socketPath + ".clients", log);
        try
        {
            foreach (var line in File.Exists(path) ? File.ReadLines(path) : [])
            {
                if (ProcessIdentity.TryParse(line) is { IsAlive: true } process)
                {
                    var right = Enum.GetValues<Right>().FirstOrDefault(one => line == LineOf(process, one));
                    clients[process.Pid] = new(process) { Right = right, IsAbsent = true };
                    visitors.Add(process);
                }
            }
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            // The clients are recorded again when they reconnect.
        }
    }

    enum Right
    {
        /// <summary>It connected while the volume accepted no writes.</summary>
        Undecided,

        /// <summary>It came first to a volume that accepted writes, or was the first to write.</summary>
        Writer,

        /// <summary>It came second, and got a read-only export.</summary>
        Reader,

        /// <summary>
        /// It may have opened the volume for writing, and its cached tables are outdated. Its export still announces writes: QEMU would
        /// otherwise disconnect, and come back as a new client.
        /// </summary>
        Denied,
    }

    /// <inheritdoc cref="DataPath.IServedVolume.AbsentUsers"/>
    public IReadOnlyList<int> Absent()
    {
        lock (guard)
        {
            return [.. clients.Where(one => one.Value is { IsAbsent: true, HasExited: false }).Select(one => one.Key).Except(present)];
        }
    }

    public void Changed(IReadOnlyList<int> connected, bool acceptsWrites, bool isReadOnly = false)
    {
        lock (guard)
        {
            Remove((pid, client) => client.IsAbsent ? client.HasExited : !connected.Contains(pid));
            present = [.. connected];
            visitors.RemoveWhere(process => !process.IsAlive);
            foreach (var pid in connected)
            {
                var client = clients.GetValueOrDefault(pid) ?? Add(pid, acceptsWrites);
                // A QEMU that needs to write hangs up on a read-only export and tries again, so that does not count as closing it.
                client.IsAbsent &= isReadOnly && client.Right is Right.Writer or Right.Denied;
            }
            Save();
        }
    }

    /// <summary>Whether the process is connected, or was when the previous server stopped.</summary>
    public bool Has(int process)
    {
        lock (guard)
        {
            return clients.GetValueOrDefault(process) is { HasExited: false };
        }
    }

    public bool IsReader(int process)
    {
        lock (guard)
        {
            return clients.GetValueOrDefault(process)?.Right == Right.Reader;
        }
    }

    /// <remarks>Several processes may have connected before the volume became writable. The first one that writes gets it.</remarks>
    public bool ClaimWriting(int process)
    {
        if (process == soleWriter)
        {
            return true;
        }
        lock (guard)
        {
            Remove((_, client) => client is { IsAbsent: true, HasExited: true });
            if (isDisposed || clients.GetValueOrDefault(process) is not { MayWrite: true } claimant)
            {
                return false;
            }
            var others = clients.Values.Where(client => client != claimant && client.MayWrite).ToList();
            if (others.Exists(other => other.Right == Right.Writer))
            {
                claimant.Right = Right.Denied;
                Save();
                return false;
            }
            others.ForEach(other => other.Right = Right.Denied);
            claimant.Right = Right.Writer;
            Save();
            soleWriter = process;
            return true;
        }
    }

    /// <inheritdoc cref="DataPath.IServedVolume.DenyWriting"/>
    public void DenyWriting(bool writersOnly) => Deny(client => writersOnly ? client.Right == Right.Writer : client.MayWrite);

    /// <summary>Denies writing to the clients that have not used that other socket, and records its writer as a client.</summary>
    public void ReserveForVisitorsOf(SocketClients top)
    {
        var (known, writers) = (top.Visitors(_ => true), top.Visitors(client => client?.Right == Right.Writer));
        lock (guard)
        {
            // QEMU does not reconnect in order to reopen a volume for writing.
            foreach (var writer in writers)
            {
                clients.TryAdd(writer.Pid, new(writer) { IsAbsent = true });
                visitors.Add(writer);
            }
            Deny(client => client is { MayWrite: true, Identity: { } process } && !known.Contains(process));
        }
    }

    /// <summary>Forgets the clients that have left that other socket. One that has lost it is still recorded there, and stays.</summary>
    /// <inheritdoc cref="DataPath.IServedVolume.ForgetUsersOf"/>
    public void ForgetVisitorsOf(SocketClients top, bool isClosing)
    {
        var gone = top.Visitors(client => client is null);
        Forget((_, client) => (isClosing || client.IsAbsent)
            && client is { Right: not Right.Denied, Identity: { } process } && gone.Contains(process));
    }

    /// <inheritdoc cref="DataPath.IServedVolume.ForgetAbsent"/>
    public void ForgetAbsent(int process) => Forget((pid, client) => pid == process && client is { IsAbsent: true, MayWrite: true });

    public void ForgetAbsentVisitorsOf(SocketClients child) => child.Visitors(_ => true).ToList().ForEach(one => ForgetAbsent(one.Pid));

    /// <summary>Forgets all clients but the denied ones, which could otherwise return as writers.</summary>
    public void Forget() => Forget((_, client) => client.Right != Right.Denied || client.HasExited);

    /// <returns>Display names of the connected clients and of the absent ones.</returns>
    public IReadOnlyList<string> Describe(IReadOnlyList<int> connected)
    {
        lock (guard)
        {
            var absent = clients.Where(one => one.Value is { IsAbsent: true, HasExited: false }).Select(one => one.Key);
            return [.. connected.Union(absent).Select(Name)];
        }
    }

    public void Dispose()
    {
        lock (guard)
        {
            isDisposed = true;
            if (retry is not null)
            {
                Save();
            }
        }
    }

    static string LineOf(ProcessIdentity process, Right right) => right switch
    {
        Right.Writer => $"{process} writer",
        Right.Reader => $"{process} reader",
        Right.Denied => $"{process} denied",
        _ => $"{process}",
    };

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

    void Deny(Func<Client, bool> isDenied)
    {
        lock (guard)
        {
            foreach (var client in clients.Values.Where(isDenied))
            {
                client.Right = Right.Denied;
            }
            soleWriter = Nobody;
            Save();
        }
    }

    void Forget(Func<int, Client, bool> isGone)
    {
        lock (guard)
        {
            Remove(isGone);
            Save();
        }
    }

    /// <param name="matches">Receives a visitor's record, or null if it has none any more.</param>
    HashSet<ProcessIdentity> Visitors(Func<Client?, bool> matches)
    {
        lock (guard)
        {
            return [.. visitors.Where(process => matches(clients.GetValueOrDefault(process.Pid)))];
        }
    }

    Client Add(int pid, bool acceptsWrites)
    {
        var client = new Client(ProcessIdentity.Of(pid)) { Right = acceptsWrites ? Right.Writer : Right.Undecided };
        if (acceptsWrites && clients.Where(one => one.Value.MayWrite).ToList() is [var (first, _), ..])
        {
            var socket = Path.ChangeExtension(path, null);
            log.LogWarning("Process {Process} may only read {Path}, which process {Writer} has.", pid, socket, first);
            client.Right = Right.Reader;
        }
        if (client.Identity is { } process)
        {
            visitors.Add(process);
        }
        return clients[pid] = client;
    }

    void Remove(Func<int, Client, bool> isGone)
    {
        soleWriter = Nobody;
        foreach (var (pid, client) in clients)
        {
            if (isGone(pid, client))
            {
                clients.Remove(pid);
            }
        }
    }

    void Save()
    {
        var hasFailedBefore = retry is not null;
        retry?.Dispose();
        retry = null;
        var lines = clients.Values.Where(client => client.Identity is not null)
            .Select(client => LineOf(client.Identity!.Value, client.Right)).ToList();
        try
        {
            if (lines is [])
            {
                File.Delete(path);
                return;
            }
            FileReplacement.WriteUnflushed(path, string.Concat(lines.Select(line => $"{line}\n")));
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            if (!hasFailedBefore)
            {
                log.LogWarning("{Path} is not written, so a restarted node could admit two writers: {Message}", path, refused.Message);
            }
            retry = isDisposed ? null : new Timer(_ => Retry(), null, RetryInterval, Timeout.InfiniteTimeSpan);
        }
    }

    void Retry()
    {
        lock (guard)
        {
            if (retry is not null)
            {
                Save();
            }
        }
    }

    /// <param name="identity">Null for a process that is not visible from here.</param>
    sealed class Client(ProcessIdentity? identity)
    {
        public ProcessIdentity? Identity => identity;

        public bool HasExited => identity is { IsAlive: false };

        public bool MayWrite => Right is Right.Undecided or Right.Writer;

        public Right Right { get; set; }

        /// <summary>It was a client of a previous server, and has not reconnected.</summary>
        public bool IsAbsent { get; set; }
    }
}
