using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using OvirtSpm.Contracts;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>
/// Serves one export on a Unix socket. Its mode is 0600 unless <see cref="NbdServerOptions.Admit"/> grants further access.
/// </summary>
public sealed class NbdServer : IAsyncDisposable
{
    /// <summary>The size of sun_path on Linux, excluding the terminating NUL.</summary>
    public const int PathBytesMax = 107;

    /// <summary>The socket's send buffer size, which the kernel doubles. A buffer four times as large was measured to be slower.</summary>
    internal const int SendBufferBytes = 576 << 10;

    readonly INbdExport export;
    readonly NbdServerOptions options;
    readonly Socket listener;
    readonly NbdOrphans orphans = new();
    readonly CancellationTokenSource stop = new();
    readonly Lock guard = new();
    readonly Dictionary<NbdConnection, Client> clients = [];
    readonly Task accepting;
    int stopped;

    NbdServer(string path, INbdExport export, NbdServerOptions options, Socket listener)
    {
        SocketPath = path;
        this.export = export;
        this.options = options;
        this.listener = listener;
        accepting = AcceptAsync();
    }

    public string SocketPath { get; }

    public int Connections
    {
        get
        {
            lock (guard)
            {
                return clients.Count;
            }
        }
    }

    /// <summary>The ids of the connected processes; 0 represents those that this process cannot see.</summary>
    /// <param name="timeout">How long to wait for the clients to disconnect first.</param>
    public async Task<IReadOnlyList<int>> ClientsAsync(TimeSpan timeout)
    {
        Task[] endings;
        lock (guard)
        {
            endings = [.. clients.Values.Select(client => client.Ended)];
        }
        try
        {
            await Task.WhenAll(endings).WaitAsync(timeout, options.Clock);
        }
        catch (TimeoutException)
        {
            // Report the clients that are still connected.
        }
        lock (guard)
        {
            return Processes();
        }
    }

    /// <summary>Starts listening. The stale socket of a killed server is replaced, so that its clients reconnect to this one.</summary>
    /// <exception cref="IOException">The path is too long, another server is listening on it, or the socket cannot be created.</exception>
    public static NbdServer Start(string path, INbdExport export, NbdServerOptions? options = null)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new PlatformNotSupportedException("Volumes can only be served on Unix sockets on Linux.");
        }

        // Bind under a temporary name and rename, so that the socket appears with its permissions set and already listening.
        var draft = path + ".new";
        if (Encoding.UTF8.GetByteCount(draft) > PathBytesMax)
        {
            throw new IOException(
                $"The socket path {path} is longer than the Unix socket limit of {PathBytesMax - 4} bytes. Use a shorter run directory.");
        }

        RefuseLiveServer(path);
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            File.Delete(draft);
            listener.Bind(new UnixDomainSocketEndPoint(draft));
            File.SetUnixFileMode(draft, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            options?.Admit?.Invoke(draft);
            listener.Listen(64);
            File.Move(draft, path, overwrite: true);
        }
        catch (Exception problem) when (problem is SocketException or IOException or UnauthorizedAccessException)
        {
            listener.Dispose();
            throw new IOException($"The socket {path} cannot be created: {problem.Message} Check that its directory exists and is writable.", problem);
        }

        return new NbdServer(path, export, options ?? new(), listener);
    }

    /// <summary>
    /// Stops the server and waits for the I/O in flight. Held requests get no reply; clients with a reconnect delay resend them to the next
    /// server.
    /// </summary>
    /// <returns>False if I/O is still in flight after the limit. The export keeps counting those writes.</returns>
    public async Task<bool> StopAsync(TimeSpan limit)
    {
        if (Interlocked.Exchange(ref stopped, 1) == 0)
        {
            // Unlink before closing the listener. Otherwise a new server could replace the dead socket, and this would delete its socket.
            try
            {
                File.Delete(SocketPath);
            }
            catch (Exception problem) when (problem is IOException or UnauthorizedAccessException)
            {
                // The directory is probably gone. A stale socket file is harmless.
                options.Logger.LogWarning("{Path} was not removed: {Message}", SocketPath, problem.Message);
            }

            stop.Cancel();
            listener.Dispose();
        }

        await accepting;
        Task[] endings;
        lock (guard)
        {
            endings = [.. clients.Values.Select(client => client.Ended)];
        }

        try
        {
            await Task.WhenAll([orphans.Returned, .. endings]).WaitAsync(limit, options.Clock);
            return true;
        }
        catch (TimeoutException)
        {
            lock (guard)
            {
                foreach (var client in clients.Values)
                {
                    client.HangUp();
                }
            }

            return false;
        }
    }

    public async ValueTask DisposeAsync() => await StopAsync(TimeSpan.FromSeconds(5));

    static void RefuseLiveServer(string path)
    {
        if (!File.Exists(path))
        {
            return;
        }

        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            probe.Connect(new UnixDomainSocketEndPoint(path));
        }
        catch (SocketException)
        {
            // Nothing is listening, so this is a stale socket, or a regular file whose data must not be overwritten.
            if (new FileInfo(path).Length > 0)
            {
                throw new IOException($"{path} exists and is not a socket. Move it away.");
            }

            return;
        }

        throw new IOException(
            $"Another server is listening on {path}. Two servers for one volume would overwrite each other's data; stop the other one.");
    }

    async Task AcceptAsync()
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                var socket = await listener.AcceptAsync(stop.Token);
                AbandonClosed();
                AddClient(socket);
            }
            catch (Exception problem) when (problem is SocketException && !stop.IsCancellationRequested)
            {
                // Out of descriptors, most likely: clients wait in the queue until some are free.
                options.Logger.LogError(problem, "Accepting a connection on {Path} failed: {Message}", SocketPath, problem.Message);
                await Task.Delay(TimeSpan.FromMilliseconds(100), options.Clock);
            }
            catch (Exception problem) when (problem is OperationCanceledException or ObjectDisposedException or SocketException)
            {
                return;
            }
        }
    }

    /// <summary>
    /// Abandons the connections that their peers have closed. A client may reconnect before the reader of its old connection sees EOF.
    /// </summary>
    void AbandonClosed()
    {
        List<NbdConnection> lost;
        lock (guard)
        {
            lost = [.. clients.Where(pair => IsClosedByPeer(pair.Value.Socket)).Select(pair => pair.Key)];
        }

        lost.ForEach(connection => connection.Abandon());
    }

    static bool IsClosedByPeer(Socket socket)
    {
        try
        {
            // An empty send fails if the peer has closed the socket, even while unread requests are still buffered.
            socket.Send(ReadOnlySpan<byte>.Empty);
            return false;
        }
        catch (SocketException problem)
        {
            return problem.SocketErrorCode != SocketError.WouldBlock;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    void AddClient(Socket socket)
    {
        var process = NbdPeer.ProcessOf(socket);
        if (!options.Accepts(process))
        {
            options.Logger.LogWarning("Process {Process} was refused: {Path} is not a disk of its guest.", process, SocketPath);
            socket.Dispose();
            return;
        }

        lock (guard)
        {
            if (clients.Count >= options.ConnectionsMax)
            {
                options.Logger.LogWarning("{Path} already has {Count} clients; a new connection was refused.", SocketPath, clients.Count);
                socket.Dispose();
                return;
            }

            // Lets a large read reply go out in one call, without waiting for the client repeatedly. The kernel caps the size at wmem_max.
            socket.SendBufferSize = SendBufferBytes;
            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var client = new Client(socket, options.StreamOf(socket), ended.Task, process);
            var connection = new NbdConnection(client.Stream, export, options, orphans)
            {
                ClaimWriting = () => options.Clients?.ClaimWriting(client.Process) ?? true,
            };
            clients.Add(connection, client);
            ReportClients();
            connection.IsReader = options.Clients?.IsReader(client.Process) ?? false;
            // Run outside this lock, and without the activating caller's execution context, which every await would have to restore.
            ThreadPool.UnsafeQueueUserWorkItem(state => _ = ServeAsync(connection, client, ended), null);
        }
    }

    void ReportClients() => options.Clients?.Changed(
        [.. clients.Values.Where(client => !IsClosedByPeer(client.Socket)).Select(client => client.Process).Distinct()],
        export.AcceptsWrites, export.ReadOnly);

    async Task ServeAsync(NbdConnection connection, Client client, TaskCompletionSource ended)
    {
        try
        {
            await connection.RunAsync(stop.Token);
        }
        catch (Exception problem)
        {
            Defects.Note(problem, "an NBD connection");
            options.Logger.LogWarning("A client of {Path} was dropped: {Message}", SocketPath, problem.Message);
        }
        finally
        {
            client.HangUp();
            lock (guard)
            {
                clients.Remove(connection);
                if (!stop.IsCancellationRequested)
                {
                    ReportClients();
                }
            }

            ended.SetResult();
        }
    }

    IReadOnlyList<int> Processes() => [.. clients.Values.Select(client => client.Process).Distinct()];

    sealed record Client(Socket Socket, Stream Stream, Task Ended, int Process)
    {
        public void HangUp()
        {
            Stream.Dispose();
            Socket.Dispose();
        }
    }
}
