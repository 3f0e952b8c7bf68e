using System.Buffers;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>Serves one client connection, from the handshake to the disconnect.</summary>
/// <remarks>
/// Requests run concurrently, and are answered in order of completion. Reading pauses at a limit on the requests and bytes in flight. QEMU
/// itself keeps at most 16 requests in flight, so that many <see cref="HeldWrites"/> also delay its reads (R31).
/// </remarks>
internal sealed class NbdConnection(Stream stream, INbdExport export, NbdServerOptions options, NbdOrphans orphans)
{
    readonly CancellationTokenSource gone = new();
    readonly NbdInFlight inFlight = new(options.RequestsMax, options.BytesMax, options.Budget);
    readonly NbdSession agreed = new();
    int ended;
    volatile bool hasLeft;

    /// <inheritdoc cref="NbdSession.IsReader"/>
    public bool IsReader { get => agreed.IsReader; set => agreed.IsReader = value; }

    /// <inheritdoc cref="INbdClients.ClaimWriting"/>
    public Func<bool>? ClaimWriting { get; init; }

    /// <summary>Completes when the connection is closed and none of its requests is in flight.</summary>
    public Task Drained => inFlight.Drained;

    /// <exception cref="InvalidDataException">The client does not speak the protocol.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        using var stopping = stop.Register(End);
        try
        {
            var session = await NegotiateAsync();
            if (session is not null)
            {
                var replies = new NbdReplies(stream, session);
                try
                {
                    await ServeAsync(session, replies);
                    // After NBD_CMD_DISC, all pending requests are still completed, including held writes. Other clients' writes wait for
                    // them.
                    hasLeft = true;
                    inFlight.Close();
                    orphans.Add(inFlight.Drained);
                    await inFlight.Drained;
                }
                catch (OperationCanceledException) when (stop.IsCancellationRequested)
                {
                    // The server is stopping while the client is still connected.
                }
                End();
                // Answer the requests that reached the device, if the client is still listening, before the stream is closed.
                await inFlight.Drained;
                await stream.FlushAsync(CancellationToken.None);
            }
        }
        catch (Exception problem) when (problem is EndOfStreamException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client disconnected or the server is stopping, so no error can be sent.
        }
        finally
        {
            End();
        }
    }

    /// <summary>
    /// Cancels the requests of a lost client, which will resend them. A client that sent NBD_CMD_DISC will not, and may close its socket at
    /// once, so its requests continue.
    /// </summary>
    public void Abandon()
    {
        if (!hasLeft)
        {
            End();
        }
    }

    /// <summary>Cancels the requests that have not reached the device, and accepts no new ones.</summary>
    void End()
    {
        if (Interlocked.Exchange(ref ended, 1) == 0)
        {
            inFlight.Close();
            orphans.Add(inFlight.Drained);
            gone.Cancel();
        }
    }

    async Task<NbdSession?> NegotiateAsync()
    {
        // Without a timeout, a silent client would occupy a connection slot forever.
        using var timeout = new CancellationTokenSource(options.HandshakeLimit, options.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, gone.Token);
        await orphans.Returned.WaitAsync(either.Token);
        var session = await new NbdHandshake(stream, export, agreed).RunAsync(either.Token);
        await stream.FlushAsync(either.Token);
        return session;
    }

    async Task ServeAsync(NbdSession session, NbdReplies replies)
    {
        var header = new byte[NbdRequest.SizeBytes];
        while (true)
        {
            // ReadExactlyAsync would add one more continuation to every request.
            for (Memory<byte> rest = header; !rest.IsEmpty;)
            {
                rest = Remainder(rest, await stream.ReadAsync(rest, gone.Token));
            }

            if (!NbdRequest.TryParse(header, out var request))
            {
                throw new InvalidDataException("A request has an invalid magic number.");
            }

            if (request.Command == NbdCommand.Disconnect)
            {
                return;
            }

            if (request.Changes && !IsReader && export.AcceptsWrites && ClaimWriting?.Invoke() == false)
            {
                IsReader = true;
            }

            var error = request.Check(export, session);
            if (request.Command == NbdCommand.Write && error != NbdError.None)
            {
                await NbdSkip.SkipAsync(stream, request.Length, gone.Token);
            }

            var carried = error == NbdError.None && request.Command is NbdCommand.Read or NbdCommand.Write ? request.Length : 0;
            if (!await inFlight.TryEnterAsync(carried))
            {
                return;
            }

            IMemoryOwner<byte>? buffer = null;
            Memory<byte> data;
            try
            {
                buffer = carried > 0 && error == NbdError.None ? options.Memory.Rent((int)carried) : null;
                data = buffer is null ? default : buffer.Memory[..(int)carried];
                for (var rest = request.Command == NbdCommand.Write ? data : default; !rest.IsEmpty;)
                {
                    rest = Remainder(rest, await stream.ReadAsync(rest, gone.Token));
                }
            }
            catch
            {
                buffer?.Dispose();
                inFlight.Leave(carried);
                throw;
            }

            _ = HandleAsync(request, error, buffer, data, replies);
        }
    }

    static Memory<byte> Remainder(Memory<byte> wanted, int readBytes) =>
        readBytes > 0 ? wanted[readBytes..] : throw new EndOfStreamException();

    async Task HandleAsync(NbdRequest request, NbdError error, IMemoryOwner<byte>? buffer, Memory<byte> data, NbdReplies replies)
    {
        try
        {
            if (error == NbdError.None && request.Changes && orphans.Returned is { IsCompleted: false } left)
            {
                await left.WaitAsync(gone.Token);
            }

            if (error == NbdError.None && request.Command == NbdCommand.BlockStatus)
            {
                var extents = export.BlockStatus(
                    (long)request.Offset, request.Length, request.Flags.HasFlag(NbdCommandFlags.RequestOne) ? 1 : options.ExtentsMax);
                await replies.StatusAsync(request, extents);
                return;
            }

            try
            {
                error = error == NbdError.None ? await PerformAsync(request, data) : error;
            }
            catch (Exception problem) when (problem is not OperationCanceledException || !gone.IsCancellationRequested)
            {
                // An unexpected exception fails only this request, so that the guest gets an error instead of no reply.
                options.Failed(export, problem);
                error = NbdError.Io;
            }

            await (error != NbdError.None ? replies.ErrorAsync(request, error)
                : request.Command == NbdCommand.Read ? replies.DataAsync(request, data)
                : replies.DoneAsync(request));
        }
        catch (Exception problem) when (problem is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client has disconnected, and will resend the request if it reconnects.
            Abandon();
        }
        finally
        {
            buffer?.Dispose();
            inFlight.Leave(data.Length);
        }
    }

    ValueTask<NbdError> PerformAsync(NbdRequest request, Memory<byte> data)
    {
        var offset = (long)request.Offset;
        var fua = request.Flags.HasFlag(NbdCommandFlags.ForceUnitAccess);
        return request.Command switch
        {
            NbdCommand.Read => export.ReadAsync(offset, data, gone.Token),
            NbdCommand.Write => export.WriteAsync(offset, data, fua, gone.Token),
            NbdCommand.Flush => export.FlushAsync(gone.Token),
            NbdCommand.Trim => export.TrimAsync(offset, request.Length, fua, gone.Token),
            _ => export.WriteZeroesAsync(offset, request.Length, request.Flags, gone.Token),
        };
    }
}
