using System.Buffers;
using System.Text.Json;
using System.Threading.Channels;

namespace OvirtSpm.Monitor.Qmp;

/// <summary>One QMP connection, with concurrent commands and asynchronous events.</summary>
/// <remarks>
/// The first error on the stream ends the session permanently; <see cref="QmpConnection"/> then opens a new one. Replies are matched by id,
/// so a command can be sent while others are pending.
/// </remarks>
public sealed class QmpSession : IAsyncDisposable
{
    private readonly Stream stream;
    private readonly QmpLimits limits;
    private readonly TimeProvider clock;
    private readonly QmpLineReader lines;
    private readonly Lock gate = new();
    private readonly Dictionary<long, (string Command, TaskCompletionSource<JsonElement> Reply)> open = [];
    private readonly SemaphoreSlim writing = new(1);
    private readonly CancellationTokenSource closing = new();
    private readonly Channel<QmpEvent> events;
    private QmpSessionException? ended;
    private Task reading = Task.CompletedTask;
    private long lastId;

    private QmpSession(Stream stream, QmpLimits limits, TimeProvider clock)
    {
        (this.stream, this.limits, this.clock) = (stream, limits, clock);
        lines = new QmpLineReader(stream, limits.MessageBytes);
        events = Channel.CreateBounded<QmpEvent>(new BoundedChannelOptions(limits.WaitingEvents)
        {
            AllowSynchronousContinuations = true,
            SingleWriter = true,
        });
    }

    /// <summary>QEMU's version, for display.</summary>
    public string Version { get; private set; } = "";

    /// <summary>Completes when the session has ended; its exception says why.</summary>
    public ChannelReader<QmpEvent> Events => events.Reader;

    /// <summary>Takes ownership of the stream, reads the greeting and negotiates capabilities.</summary>
    /// <exception cref="QmpSessionException">
    /// The peer is not a QMP monitor, or is serving another client (QEMU then sends no greeting).
    /// </exception>
    public static async ValueTask<QmpSession> OpenAsync(Stream stream, QmpLimits limits, TimeProvider clock, CancellationToken stop)
    {
        var session = new QmpSession(stream, limits, clock);
        try
        {
            await session.GreetAsync(stop);
            session.reading = session.ReadAsync();
            await session.ExecuteAsync("qmp_capabilities", null, stop);
            return session;
        }
        catch (QmpCommandException refused)
        {
            await session.DisposeAsync();
            throw new QmpSessionException(refused.Message, refused);
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    /// <param name="arguments">Writes the members of the arguments object; null for none.</param>
    /// <returns>The reply's value.</returns>
    /// <exception cref="QmpCommandException">QEMU rejected the command.</exception>
    /// <exception cref="QmpSessionException">The session is over, or no reply came in time.</exception>
    public async ValueTask<JsonElement> ExecuteAsync(string command, Action<Utf8JsonWriter>? arguments, CancellationToken stop)
    {
        var (id, reply) = Register(command);
        try
        {
            using var timeout = new CancellationTokenSource(limits.CommandTimeout, clock);
            using var stopping = stop.UnsafeRegister(source => ((CancellationTokenSource)source!).Cancel(), timeout);
            MonitorTrace.Qmp?.Invoke($"command {id}: {command}");
            await SendAsync(Format(command, id, arguments), timeout.Token);
            var value = await reply.WaitAsync(timeout.Token);
            MonitorTrace.Qmp?.Invoke($"command {id} succeeded");
            return value;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new QmpSessionException(Ended?.Message
                ?? $"QEMU did not respond to '{command}' within {limits.CommandTimeout.TotalSeconds:0.#} s; its main loop is blocked");
        }
        finally
        {
            lock (gate)
                open.Remove(id);
        }
    }

    public async ValueTask DisposeAsync()
    {
        End("closed by the monitor", null);
        await reading;
        await stream.DisposeAsync();
    }

    private QmpSessionException? Ended
    {
        get { lock (gate) return ended; }
    }

    private (long Id, Task<JsonElement> Reply) Register(string command)
    {
        lock (gate)
        {
            if (ended is { } end)
                throw new QmpSessionException(end.Message, end);
            if (open.Count >= limits.OpenCommands)
                throw new QmpSessionException($"QEMU has not answered {open.Count} QMP commands; '{command}' was not sent");
            var reply = new TaskCompletionSource<JsonElement>();
            open.Add(++lastId, (command, reply));
            return (lastId, reply.Task);
        }
    }

    private static ReadOnlyMemory<byte> Format(string command, long id, Action<Utf8JsonWriter>? arguments)
    {
        var line = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(line))
        {
            json.WriteStartObject();
            json.WriteString("execute", command);
            json.WriteNumber("id", id);
            if (arguments is not null)
            {
                json.WriteStartObject("arguments");
                arguments(json);
                json.WriteEndObject();
            }
            json.WriteEndObject();
        }
        line.Write("\n"u8);
        return line.WrittenMemory;
    }

    private async ValueTask SendAsync(ReadOnlyMemory<byte> line, CancellationToken stop)
    {
        await writing.WaitAsync(stop);
        try
        {
            stop.ThrowIfCancellationRequested();
            await stream.WriteAsync(line, stop);
            await stream.FlushAsync(stop);
        }
        // The command may be partly sent, and QEMU would read the next one as its remainder.
        catch (OperationCanceledException error) when (Ended is null && error.CancellationToken == stop)
        {
            End("QEMU did not accept a command in time; its main loop is blocked", error);
            throw;
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException)
        {
            End($"the connection to QEMU was lost: {error.Message}", error);
            throw Ended!;
        }
        finally
        {
            writing.Release();
        }
    }

    private async ValueTask GreetAsync(CancellationToken stop)
    {
        using var timeout = new CancellationTokenSource(limits.GreetingTimeout, clock);
        using var stopping = stop.UnsafeRegister(source => ((CancellationTokenSource)source!).Cancel(), timeout);
        try
        {
            while (true)
            {
                if (await lines.ReadAsync(timeout.Token) is not { } line)
                    throw new QmpSessionException("QEMU closed the connection before its greeting");
                switch (QmpParser.Parse(line, 0))
                {
                    case QmpMessage.Greeting greeting:
                        Version = greeting.Version;
                        return;
                    case QmpMessage.Event:
                        // In QEMU 7.2, an event can precede the greeting. It is safe to drop, because the first poll reads the guest's full
                        // state.
                        continue;
                    case QmpMessage.Garbage garbage:
                        throw new QmpSessionException(garbage.Reason);
                    case var other:
                        throw new QmpSessionException($"the first message is a {other.GetType().Name}, not QEMU's greeting");
                }
            }
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            throw new QmpSessionException($"no greeting within {limits.GreetingTimeout.TotalSeconds:0.#} s; "
                + "a QMP socket serves one client at a time: is another one connected?");
        }
        catch (IOException error) when (error is not QmpSessionException)
        {
            throw new QmpSessionException($"the connection to QEMU was lost before its greeting: {error.Message}", error);
        }
    }

    private async Task ReadAsync()
    {
        try
        {
            while (await lines.ReadAsync(closing.Token) is { } line)
                if (!Take(QmpParser.Parse(line, clock.GetTimestamp())))
                    return;
            End("QEMU closed the connection", null);
        }
        catch (Exception error) when (error is IOException or ObjectDisposedException or OperationCanceledException)
        {
            End(error is QmpSessionException ? error.Message : $"the connection to QEMU was lost: {error.Message}", error);
        }
    }

    private bool Take(QmpMessage message)
    {
        switch (message)
        {
            case QmpMessage.Event happened:
                MonitorTrace.Qmp?.Invoke($"event {happened.Value.Name}");
                if (events.Writer.TryWrite(happened.Value))
                    return true;
                End($"{limits.WaitingEvents} events were not processed in time", null);
                return false;
            case QmpMessage.Return { Id: { } id } reply:
                Answer(id)?.Reply.TrySetResult(reply.Value);
                return true;
            case QmpMessage.Error { Id: { } id } error when Answer(id) is { } asked:
                MonitorTrace.Qmp?.Invoke($"command {id} failed: {error.ErrorClass}: {error.Description}");
                asked.Reply.TrySetException(new QmpCommandException(asked.Command, error.ErrorClass, error.Description));
                return true;
            // An error without an id means that QEMU could not parse a command, so the stream is out of sync.
            case QmpMessage.Error { Id: null } error:
                End($"QEMU could not read a command: {error.Description}", null);
                return false;
            case QmpMessage.Garbage garbage:
                End(garbage.Reason, null);
                return false;
            default:
                return true; // a late reply to an abandoned command, or a second greeting
        }
    }

    private (string Command, TaskCompletionSource<JsonElement> Reply)? Answer(long id)
    {
        lock (gate)
            return open.Remove(id, out var asked) ? asked : null;
    }

    private void End(string reason, Exception? cause)
    {
        List<TaskCompletionSource<JsonElement>> waiting;
        lock (gate)
        {
            if (ended is not null)
                return;
            ended = new QmpSessionException(reason, cause);
            waiting = [.. open.Values.Select(asked => asked.Reply)];
            open.Clear();
        }
        MonitorTrace.Qmp?.Invoke($"session ended: {reason}");
        closing.Cancel();
        events.Writer.TryComplete(ended);
        foreach (var reply in waiting)
            reply.TrySetException(new QmpSessionException(reason, cause));
    }
}
