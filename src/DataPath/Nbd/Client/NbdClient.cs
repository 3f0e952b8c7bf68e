using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OvirtSpm.Coordination;

namespace OvirtSpm.DataPath.Nbd.Client;

/// <summary>
/// A client of one NBD export, with fixed newstyle negotiation and concurrent requests. It negotiates structured replies only if block
/// status is requested.
/// </summary>
/// <remarks>
/// Big-endian. Source: the NBD project's doc/proto.md.
/// <code>
/// request  0 u32 0x25609513   4 u16 flags   6 u16 type   8 u64 cookie   16 u64 offset   24 u32 length   28 data of a write
/// reply    0 u32 0x67446698   4 u32 error   8 u64 cookie  16 data of a read without error
/// </code>
/// The caller bounds the requests in flight; requests larger than 32 MiB are not sent.
/// </remarks>
sealed class NbdClient : IAsyncDisposable
{
    const ushort Read = 0, Write = 1, Disconnect = 2, Flush = 3, Cache = 5, WriteZeroes = 6, BlockStatus = 7;
    const int RequestBytes = 28, ReplyBytes = 16;
    const uint RequestMagic = 0x25609513, ReplyMagic = 0x67446698;

    readonly Stream stream;
    readonly NbdTerms terms;
    readonly SemaphoreSlim sending = new(1);
    readonly ConcurrentDictionary<ulong, NbdPending> open = new();
    readonly CancellationTokenSource closing = new();
    Task receiving = Task.CompletedTask;
    ulong lastCookie;
    IOException? ended;
    int disposed;

    NbdClient(Stream stream, NbdTerms terms) => (this.stream, this.terms) = (stream, terms);

    public long SizeBytes => terms.SizeBytes;

    /// <summary>The server supports <see cref="StatusAsync"/>.</summary>
    public bool HasMap => terms.HasMap;

    /// <summary>The required request alignment. The client asks for it only together with block status, and otherwise assumes 1.</summary>
    public int BlockBytes => terms.BlockBytes;

    /// <exception cref="IOException">The connection failed, the peer is not an NBD server, or it refused the export.</exception>
    public static Task<NbdClient> ConnectAsync(string path, string export, CancellationToken stop) =>
        ConnectAsync(new UnixDomainSocketEndPoint(path), path, export, withMap: false, stop);

    /// <param name="name">The endpoint's name in error messages.</param>
    /// <param name="withMap">Negotiate block status, if the server supports it.</param>
    /// <param name="context">The meta context for block status; null for <c>base:allocation</c>.</param>
    /// <inheritdoc cref="ConnectAsync(string, string, CancellationToken)"/>
    public static async Task<NbdClient> ConnectAsync(
        EndPoint endpoint, string name, string export, bool withMap, CancellationToken stop, string? context = null)
    {
        var socket = endpoint is UnixDomainSocketEndPoint
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { SendBufferSize = NbdServer.SendBufferBytes }
            : Tcp();
        try
        {
            await socket.ConnectAsync(endpoint, stop);
            return await OpenAsync(new NetworkStream(socket, ownsSocket: true), name, export, withMap, context, stop);
        }
        catch (SocketException failed)
        {
            socket.Dispose();
            throw new IOException($"no NBD export '{export}' at {name}: {failed.Message}", failed);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Negotiates on an open connection, which the client then owns.</summary>
    /// <inheritdoc cref="ConnectAsync(EndPoint, string, string, bool, CancellationToken, string)"/>
    public static async Task<NbdClient> OpenAsync(
        Stream stream, string name, string export, bool withMap, string? context, CancellationToken stop)
    {
        try
        {
            var client = new NbdClient(stream, await NbdGreeting.NegotiateAsync(stream, export, withMap, stop, context));
            client.receiving = client.ReceiveAsync();
            return client;
        }
        catch (EndOfStreamException failed)
        {
            await stream.DisposeAsync();
            throw new IOException($"no NBD export '{export}' at {name}: {failed.Message}", failed);
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates a socket with keepalive, without which a read from a dead peer would wait forever.</summary>
    static Socket Tcp()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 20);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 10);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 4);
        return socket;
    }

    /// <returns>The NBD error number; 0 on success.</returns>
    /// <exception cref="IOException">The connection is gone; whether the write took effect is unknown.</exception>
    public Task<uint> WriteAsync(long offset, ReadOnlyMemory<byte> data, CancellationToken stop) =>
        SendAsync(Write, offset, data.Length, data, default, stop);

    public async Task<uint> ReadAsync(long offset, Memory<byte> target, CancellationToken stop)
    {
        for (var done = 0; done < target.Length; done += terms.LargestBytes)
        {
            var piece = target.Slice(done, Math.Min(terms.LargestBytes, target.Length - done));
            if (await SendAsync(Read, offset + done, piece.Length, default, piece, stop) is not 0 and var error)
            {
                return error;
            }
        }
        return 0;
    }

    /// <summary>Zeroes a range of at most 1 GiB.</summary>
    public Task<uint> ZeroAsync(long offset, int length, CancellationToken stop) => SendAsync(WriteZeroes, offset, length, default, default, stop);

    /// <summary>Prefetches at most 32 MiB. QEMU does so by copying them from the backing chain into the top image.</summary>
    public Task<uint> CacheAsync(long offset, int length, CancellationToken stop) =>
        SendAsync(Cache, offset, length, default, default, stop);

    public Task<uint> FlushAsync(CancellationToken stop) => SendAsync(Flush, 0, 0, default, default, stop);

    /// <summary>Queries block status from an offset. The extents may cover less or more than the requested length.</summary>
    public async Task<(uint Error, IReadOnlyList<NbdExtent> Extents)> StatusAsync(long offset, int length, CancellationToken stop)
    {
        var request = new NbdPending(offset, default);
        return (await AskAsync(BlockStatus, offset, length, default, request, stop), request.Extents);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref disposed, 1) != 0)
        {
            return;
        }
        if (Volatile.Read(ref ended) is null)
        {
            var disconnect = new byte[RequestBytes];
            Format(disconnect, Disconnect, 0, 0, 0);
            using var turn = await sending.EnterAsync();
            try
            {
                await stream.WriteAsync(disconnect);
            }
            catch (IOException)
            {
                // The server has already disconnected.
            }
        }
        await closing.CancelAsync();
        await receiving;
        await stream.DisposeAsync();
        closing.Dispose();
    }

    Task<uint> SendAsync(ushort type, long offset, int length, ReadOnlyMemory<byte> data, Memory<byte> target, CancellationToken stop) =>
        AskAsync(type, offset, length, data, new NbdPending(offset, target), stop);

    async Task<uint> AskAsync(ushort type, long offset, int length, ReadOnlyMemory<byte> data, NbdPending request, CancellationToken stop)
    {
        var header = new byte[RequestBytes];
        using (await sending.EnterAsync(stop))
        {
            var cookie = ++lastCookie;
            Format(header, type, cookie, offset, length);
            open[cookie] = request;
            if (Volatile.Read(ref ended) is { } end)
            {
                throw new IOException(end.Message, end);
            }
            // Ignore the caller's token: a partly sent request would corrupt the stream.
            await stream.WriteAsync(header, closing.Token);
            if (data.Length > 0)
            {
                await stream.WriteAsync(data, closing.Token);
            }
        }
        return await request.Answer.Task.WaitAsync(stop);
    }

    static void Format(Span<byte> header, ushort type, ulong cookie, long offset, int length)
    {
        BinaryPrimitives.WriteUInt32BigEndian(header, RequestMagic);
        BinaryPrimitives.WriteUInt16BigEndian(header[6..], type);
        BinaryPrimitives.WriteUInt64BigEndian(header[8..], cookie);
        BinaryPrimitives.WriteInt64BigEndian(header[16..], offset);
        BinaryPrimitives.WriteInt32BigEndian(header[24..], length);
    }

    async Task ReceiveAsync()
    {
        var header = new byte[ReplyBytes + 4];
        try
        {
            while (true)
            {
                await stream.ReadExactlyAsync(header.AsMemory(0, ReplyBytes), closing.Token);
                var (magic, cookie) = (BinaryPrimitives.ReadUInt32BigEndian(header), BinaryPrimitives.ReadUInt64BigEndian(header.AsSpan(8)));
                if (magic is not (ReplyMagic or NbdPending.Magic) || !open.TryGetValue(cookie, out var request))
                {
                    throw new IOException(
                        $"the NBD server's reply {Convert.ToHexString(header, 0, ReplyBytes)} does not match any request");
                }
                if (magic == ReplyMagic)
                {
                    await ReadSimpleAsync(request, BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(4)));
                    open.TryRemove(cookie, out _);
                    continue;
                }
                await stream.ReadExactlyAsync(header.AsMemory(ReplyBytes, 4), closing.Token);
                if (await request.ReadChunkAsync(
                    stream, BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(4)), BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(6)), BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(ReplyBytes)), closing.Token))
                {
                    open.TryRemove(cookie, out _);
                }
            }
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException or ObjectDisposedException)
        {
            var end = new IOException(
                $"the NBD connection was lost: {(failed is EndOfStreamException ? "the server closed it" : failed.Message)}", failed);
            Volatile.Write(ref ended, end);
            // A request that is added after this point sees `ended`, and fails by itself.
            foreach (var waiting in open.Values)
            {
                waiting.Answer.TrySetException(end);
            }
        }
    }

    async Task ReadSimpleAsync(NbdPending request, uint error)
    {
        if (error == 0 && request.Target.Length > 0)
        {
            await stream.ReadExactlyAsync(request.Target, closing.Token);
        }
        request.Answer.TrySetResult(error);
    }
}
