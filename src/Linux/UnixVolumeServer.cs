using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Linux.Processes;
using OvirtSpm.Linux.Rings;

namespace OvirtSpm.Linux;

/// <summary>Serves NBD exports on Unix sockets, with buffers aligned for direct I/O.</summary>
sealed class UnixVolumeServer : IVolumeServer
{
    const string ExplicitSuffix = ".explicit";

    static readonly NbdServerOptions options = new() { Memory = AlignedBufferPool.Shared };

    /// <summary>Whether to record each socket's clients on disk, because guests outlive a node process.</summary>
    public bool KeepsClients { get; init; }

    /// <summary>The group that may open the sockets; if null, only this user may.</summary>
    public SocketGroup? Guests { get; init; }

    /// <summary>Decides by a socket's path and a process id whether a new client may connect.</summary>
    public Func<string, int, bool>? Accepts { get; init; }

    /// <summary>Each connection gets a thread with an io_uring.</summary>
    public bool UsesRings { get; init; }

    /// <summary>Called with the reason when a connection cannot get an io_uring and falls back to a plain socket.</summary>
    public Action<string>? NoRing { get; init; }

    public ILogger Log { get; init; } = NullLogger.Instance;

    public IServedVolume Serve(string socketPath, INbdExport export)
    {
        var clients = KeepsClients ? new SocketClients(socketPath, Log) : null;
        var own = options with
        {
            Clients = clients, Admit = Guests is null ? null : Guests.AdmitTo, StreamOf = StreamOf, Logger = Log,
            // G11: a recorded client returns after a restart of the node, also to a scratch volume whose grant has ended.
            Accepts = process => Accepts is null || clients?.Has(process) == true || Accepts(socketPath, process),
        };
        return new Served(NbdServer.Start(socketPath, export, own), clients);
    }

    public IReadOnlyList<string> FormerUsers(string socketPath)
    {
        using var clients = new SocketClients(socketPath, Log);
        return clients.Describe([]);
    }

    public bool IsExplicit(string socketPath) => File.Exists(socketPath + ExplicitSuffix);

    public void SetExplicit(string socketPath, bool isExplicit)
    {
        try
        {
            if (isExplicit)
            {
                File.WriteAllBytes(socketPath + ExplicitSuffix, []);
            }
            else if (IsExplicit(socketPath))
            {
                File.Delete(socketPath + ExplicitSuffix);
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            Log.LogWarning("A restarted node will not know why {Path} is active: {Message}", socketPath, refused.Message);
        }
    }

    public Stream StreamOf(Socket socket)
    {
        try
        {
            return UsesRings ? new RingStream(socket) : new NetworkStream(socket);
        }
        catch (IOException refused)
        {
            NoRing?.Invoke(refused.Message);
            return new NetworkStream(socket);
        }
    }

    sealed class Served(NbdServer server, SocketClients? clients) : IServedVolume
    {
        public string SocketPath => server.SocketPath;

        SocketClients? Clients => clients;

        public async Task<IReadOnlyList<string>> UsersAsync(TimeSpan timeout) =>
            clients?.Describe(await server.ClientsAsync(timeout)) ?? [];

        public IReadOnlyList<int> AbsentUsers => clients?.Absent() ?? [];

        public void ForgetUsers() => clients?.Forget();

        public void ForgetAbsent(int process) => clients?.ForgetAbsent(process);

        public void ForgetAbsentUsersOf(IServedVolume formerChild)
        {
            if (formerChild is Served { Clients: { } above })
            {
                clients?.ForgetAbsentVisitorsOf(above);
            }
        }

        public void ForgetUsersOf(IServedVolume top, bool isClosing)
        {
            if (top is Served { Clients: { } above })
            {
                clients?.ForgetVisitorsOf(above, isClosing);
            }
        }

        public void ReserveForUsersOf(IServedVolume top)
        {
            if (top is Served { Clients: { } above })
            {
                clients?.ReserveForVisitorsOf(above);
            }
        }

        public void DenyWriting(bool writersOnly) => clients?.DenyWriting(writersOnly);

        public async ValueTask DisposeAsync()
        {
            await server.DisposeAsync();
            clients?.Dispose();
        }
    }
}
