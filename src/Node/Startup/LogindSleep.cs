using System.Threading.Channels;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Node.Roles;
using Tmds.DBus.Protocol;

namespace OvirtSpm.Node.Startup;

/// <summary>systemd-logind's sleep inhibitor: a delay lock, which is a file descriptor, and the signal that the machine is about to sleep.</summary>
/// <remarks>Source: org.freedesktop.login1(5).</remarks>
/// <param name="who">The lock's owner, as shown by <c>systemd-inhibit --list</c>.</param>
sealed class LogindSleep(string address, string who) : ISleepInhibitor
{
    public const string DefaultSocket = "/run/dbus/system_bus_socket";

    const string Name = "org.freedesktop.login1", Manager = "org.freedesktop.login1.Manager", Path = "/org/freedesktop/login1", Prepare = "PrepareForSleep";

    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    public static string Address => Environment.GetEnvironmentVariable("DBUS_SYSTEM_BUS_ADDRESS") is { Length: > 0 } given ? given : $"unix:path={DefaultSocket}";

    public async Task<ISleepManager> ConnectAsync(CancellationToken stop)
    {
        var first = address.Split(';')[0];
        // The lock is a file descriptor, which only a Unix socket can pass.
        if (!first.StartsWith("unix:", StringComparison.Ordinal) || (Value(first, "path=") ?? Value(first, "abstract=")) is not [_, ..])
        {
            throw new IOException($"'{address}' is not the address of a local bus; the usual one is unix:path={DefaultSocket}");
        }
        var held = new Held(new DBusConnection(first), who);
        try
        {
            await LimitedAsync(held.ListenAsync(), "AddMatch", stop);
            return held;
        }
        catch (Exception failed)
        {
            held.Dispose();
            if (failed.InnerException is not DBusConnectFailedException refused)
            {
                throw;
            }
            throw new IOException(Value(first, "path=") is ['/', ..] path && !File.Exists(path)
                ? $"{path} does not exist: D-Bus is not running" : $"{address}: {refused.Message}", refused);
        }
    }

    static string? Value(string address, string key) =>
        address["unix:".Length..].Split(',').FirstOrDefault(part => part.StartsWith(key, StringComparison.Ordinal))?[key.Length..];

    static async Task LimitedAsync(Task call, string member, CancellationToken stop)
    {
        try
        {
            await call.WaitAsync(AnswerLimit, stop);
        }
        catch (TimeoutException)
        {
            throw new IOException($"no response within {AnswerLimit.TotalSeconds:0} s");
        }
        catch (DBusExceptionBase failed)
        {
            throw failed is DBusErrorReplyException reply ? new IOException($"{member}: {reply.ErrorMessage}", failed) : Lost(failed);
        }
    }

    static IOException Lost(Exception failed) => new($"the connection to the bus was lost: {failed.GetBaseException().Message}", failed);

    sealed class Held(DBusConnection connection, string who) : ISleepManager
    {
        readonly Channel<bool> signals = Channel.CreateUnbounded<bool>();
        SafeFileHandle? held;

        /// <summary>Subscribes before the lock is taken, so that a sleep that begins in between is noticed.</summary>
        public async Task ListenAsync()
        {
            await connection.ConnectAsync();
            var rule = new MatchRule { Type = MessageType.Signal, Sender = Name, Path = Path, Interface = Manager, Member = Prepare };
            await connection.AddMatchAsync(rule, ReadSignal, Hear, emitOnCapturedContext: false, ObserverFlags.EmitOnConnectionFailed);
        }

        public async Task InhibitAsync(CancellationToken stop)
        {
            var call = RequestLockAsync();
            try
            {
                await LimitedAsync(call, "Inhibit", stop);
            }
            catch
            {
                // Close a lock that arrives late, or it would delay every suspend until it is garbage collected.
                _ = call.ContinueWith(late => late.Result.Dispose(),
                    CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
                throw;
            }
            Release();
            held = await call;
        }

        public void Release()
        {
            held?.Dispose();
            held = null;
        }

        public async Task<bool> NextAsync(CancellationToken stop)
        {
            // Throws the exception that the channel was completed with.
            await signals.Reader.WaitToReadAsync(stop);
            return await signals.Reader.ReadAsync(stop);
        }

        public void Dispose()
        {
            Release();
            connection.Dispose();
        }

        /// <remarks>Accepts only broadcasts: logind broadcasts its signal, whereas any client can send one directly.</remarks>
        static bool? ReadSignal(Message signal, object? state) =>
            signal is { DestinationIsSet: false, SignatureAsString: "b" } ? signal.GetBodyReader().ReadBool() : null;

        void Hear(Notification<bool?> heard)
        {
            if (heard.IsCompletion)
            {
                signals.Writer.TryComplete(Lost(heard.CompletionReason));
            }
            else if (heard.Value is { } sleeps)
            {
                signals.Writer.TryWrite(sleeps);
            }
        }

        /// <remarks>The library receives descriptors with MSG_CMSG_CLOEXEC, so child processes do not inherit the lock.</remarks>
        async Task<SafeFileHandle> RequestLockAsync() =>
            await connection.CallMethodAsync(InhibitCall(), static (reply, _) => reply.GetBodyReader().ReadHandle<SafeFileHandle>());

        MessageBuffer InhibitCall()
        {
            using var writer = connection.GetMessageWriter();
            writer.WriteMethodCallHeader(Name, Path, Manager, "Inhibit", "ssss");
            writer.WriteString("sleep");
            writer.WriteString(who);
            writer.WriteString("handing over the storage pool manager role");
            writer.WriteString("delay");
            return writer.CreateMessage();
        }
    }
}
