using System.Buffers;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>The limits and dependencies of an <see cref="NbdServer"/>.</summary>
public sealed record NbdServerOptions
{
    /// <summary>The limit on concurrent connections. It is high because all guests that share a template connect to its socket.</summary>
    public int ConnectionsMax { get; init; } = 4096;

    /// <summary>The limit on one client's requests in flight. QEMU sends at most 16.</summary>
    public int RequestsMax { get; init; } = 64;

    /// <summary>The limit on one client's payload bytes in flight. A request that would exceed it waits.</summary>
    public long BytesMax { get; init; } = 128L << 20;

    /// <summary>The servers whose options are copies of these share it.</summary>
    public NbdBudget Budget { get; init; } = new();

    /// <summary>The limit on extents in one block status reply.</summary>
    public int ExtentsMax { get; init; } = 1024;

    /// <summary>How long a new connection may take to complete the handshake.</summary>
    public TimeSpan HandshakeLimit { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Where payloads are kept. A pool of aligned memory saves the copy before direct I/O.</summary>
    public MemoryPool<byte> Memory { get; init; } = MemoryPool<byte>.Shared;

    /// <summary>Creates the stream for a client's socket. The server disposes both.</summary>
    public Func<Socket, Stream> StreamOf { get; init; } = socket => new NetworkStream(socket);

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Grants other users access to the socket. Called with its temporary path, before it is renamed into place.</summary>
    public Action<string>? Admit { get; init; }

    /// <summary>Decides by its id whether a process may connect. The id is 0 for a process that the server cannot see.</summary>
    public Func<int, bool> Accepts { get; init; } = _ => true;

    /// <summary>If this is null, every client may write.</summary>
    public INbdClients? Clients { get; init; }

    public ILogger Logger { get; init; } = NullLogger.Instance;

    internal void Failed(INbdExport export, Exception problem) =>
        Logger.LogError(problem, "A request on export {Export} failed unexpectedly: {Message}", export.Name, problem.Message);
}
