using System.IO.Pipes;
using System.Runtime.InteropServices;
using Tmds.DBus.Protocol;

namespace OvirtSpm.EndToEnd.Sleep;

/// <summary>Owns logind's name on a private bus, gives locks out and tells of sleep, as systemd-logind does; puts nothing to sleep.</summary>
/// <remarks>Its lock is the writing end of a pipe, and it is let go when the pipe has no writer any more.</remarks>
sealed class FakeLogind(DBusConnection connection) : IPathMethodHandler, IAsyncDisposable
{
    readonly List<(string Asked, Task Released)> locks = [];

    public string Path => "/org/freedesktop/login1";

    public bool HandlesChildPaths => false;

    /// <summary>What the locks that are held were asked for with.</summary>
    public string[] Held
    {
        get
        {
            lock (locks)
            {
                return [.. locks.Where(held => !held.Released.IsCompleted).Select(held => held.Asked)];
            }
        }
    }

    /// <summary>The bus's own name of whoever asked last.</summary>
    public string? Client { get; private set; }

    public static async Task<FakeLogind> StartAsync(PrivateBus bus)
    {
        var connection = new DBusConnection(bus.Address);
        await connection.ConnectAsync();
        var logind = new FakeLogind(connection);
        connection.AddMethodHandler(logind);
        await connection.RequestNameAsync("org.freedesktop.login1", RequestNameOptions.Default);
        return logind;
    }

    public void TellSleep(bool sleeps)
    {
        using var writer = connection.GetMessageWriter();
        writer.WriteSignalHeader(null, Path, "org.freedesktop.login1.Manager", "PrepareForSleep", "b");
        writer.WriteBool(sleeps);
        Assert.True(connection.TrySendMessage(writer.CreateMessage()));
    }

    public ValueTask HandleMethodAsync(MethodContext context)
    {
        var call = context.Request;
        Assert.Equal(
            ("org.freedesktop.login1.Manager", "Inhibit", "ssss"), (call.InterfaceAsString, call.MemberAsString, call.SignatureAsString));
        var body = call.GetBodyReader();
        var asked = $"{body.ReadString()} {body.ReadString()} {body.ReadString()} {body.ReadString()}";
        var pipe = new AnonymousPipeServerStream(PipeDirection.In);
        var writingEnd = pipe.ClientSafePipeHandle;
        var released = Task.Run(() =>
        {
            using (pipe)
            {
                return pipe.ReadByte();
            }
        });
        Client = call.SenderAsString;
        lock (locks)
        {
            locks.Add((asked, released));
        }
        SendStray(File.OpenHandle("/dev/null"));
        using var reply = context.CreateReplyWriter("h");
        // The library closes a handle once it has sent it.
        reply.WriteHandle(writingEnd);
        context.Reply(reply.CreateMessage());
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync()
    {
        connection.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>A signal to the client alone, with a descriptor that is not the lock.</summary>
    void SendStray(SafeHandle descriptor)
    {
        using var writer = connection.GetMessageWriter();
        writer.WriteSignalHeader(Client, "/", "other.Thing", "Came", "h");
        writer.WriteHandle(descriptor);
        Assert.True(connection.TrySendMessage(writer.CreateMessage()));
    }
}
