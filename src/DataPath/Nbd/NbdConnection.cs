using System.Buffers;

namespace OvirtSpm.DataPath.Nbd;

/// <summary>One client, from the handshake to its end.</summary>
/// <remarks>
/// Requests run side by side and are answered as they finish. The reader stops at a bound of requests and of bytes. QEMU
/// stops itself at 16 requests that are not answered; <see cref="HeldWrites"/> sees to it that held writes do not fill them.
/// </remarks>
internal sealed class NbdConnection(Stream stream, INbdExport export, NbdServerOptions options, NbdOrphans orphans)
{
    readonly CancellationTokenSource gone = new();
    readonly NbdInFlight inFlight = new(options.RequestsMax, options.BytesMax);
    int ended;
    volatile bool hasLeft;

    /// <summary>Completes when nothing of this client is under way any more.</summary>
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
                    // It said goodbye: what it has asked for is done as if it were there, held writes too. Nobody else comes between.
                    hasLeft = true;
                    inFlight.Close();
                    orphans.Add(inFlight.Drained);
                    await inFlight.Drained;
                }
                catch (OperationCanceledException) when (stop.IsCancellationRequested)
                {
                    // This server ends, the client is still there.
                }
                End();
                // What reached the device is answered if the client still listens; the stream is closed after that.
                await inFlight.Drained;
                await stream.FlushAsync(CancellationToken.None);
            }
        }
        catch (Exception problem) when (problem is EndOfStreamException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client went away, or this server does: nobody is left to tell.
        }
        finally
        {
            End();
        }
    }

    /// <summary>This client is lost, and sends again what was not answered. One that said goodbye does not: it may close its end at once.</summary>
    public void Abandon()
    {
        if (!hasLeft)
        {
            End();
        }
    }

    /// <summary>Ends what has not reached the device, and begins nothing more for this client.</summary>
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
        // A silent client would keep one of the few connections for ever.
        using var patience = new CancellationTokenSource(options.HandshakeLimit, options.Clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, gone.Token);
        await orphans.Returned.WaitAsync(either.Token);
        var session = await new NbdHandshake(stream, export).RunAsync(either.Token);
        await stream.FlushAsync(either.Token);
        return session;
    }

    async Task ServeAsync(NbdSession session, NbdReplies replies)
    {
        var header = new byte[NbdRequest.SizeBytes];
        while (true)
        {
            // Here and not by ReadExactlyAsync, which would be one more step to wake for each request.
            for (Memory<byte> rest = header; !rest.IsEmpty;)
            {
                rest = Behind(rest, await stream.ReadAsync(rest, gone.Token));
            }

            if (!NbdRequest.TryParse(header, out var request))
            {
                throw new InvalidDataException("A request has an invalid magic number.");
            }

            if (request.Command == NbdCommand.Disconnect)
            {
                return;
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
                    rest = Behind(rest, await stream.ReadAsync(rest, gone.Token));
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

    static Memory<byte> Behind(Memory<byte> wanted, int readBytes) => readBytes > 0 ? wanted[readBytes..] : throw new EndOfStreamException();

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
                // Unexpected, and this request's alone: the guest gets an error instead of silence.
                options.Failed(export, problem);
                error = NbdError.Io;
            }

            await (error != NbdError.None ? replies.ErrorAsync(request, error)
                : request.Command == NbdCommand.Read ? replies.DataAsync(request, data)
                : replies.DoneAsync(request));
        }
        catch (Exception problem) when (problem is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client is gone: it never learns, and will send again if it comes back.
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
