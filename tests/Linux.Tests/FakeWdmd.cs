using System.Buffers.Binary;
using System.Net.Sockets;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Watchdogs;

namespace OvirtSpm.Linux.Tests;

/// <summary>A wdmd without a device, on a socket of its own: it answers as the real one of either generation does.</summary>
sealed class FakeWdmd : IDisposable
{
    const int Seconds = 60;

    readonly string folder = Directory.CreateTempSubdirectory("spm-wdmd-").FullName;
    readonly bool opensWhenAsked;
    readonly Lock gate = new();
    readonly List<string> calls = [];
    readonly List<Socket> clients = [];
    Socket listener;
    uint fires = Seconds;
    ulong lastKeepalive;

    /// <param name="opensWhenAsked">As after 3.8.5. Otherwise the device is open and fed from the start, and command 7 is passed over.</param>
    public FakeWdmd(bool opensWhenAsked)
    {
        this.opensWhenAsked = opensWhenAsked;
        lastKeepalive = opensWhenAsked ? 0 : Now;
        listener = Listen();
    }

    public string SocketPath => Path.Combine(folder, "wdmd.sock");

    /// <summary>It cannot open its device, or not with that timeout.</summary>
    public bool Refuses { get; set; }

    /// <summary>Says that it opened the device, and feeds nothing.</summary>
    public bool NeverFeeds { get; set; }

    /// <summary>How long ago it fed, when a client that died keeps it from feeding.</summary>
    public void StopFeeding(TimeSpan ago) => lastKeepalive = Now - (ulong)ago.TotalSeconds;

    public IReadOnlyList<string> Calls
    {
        get
        {
            lock (gate)
            {
                return [.. calls];
            }
        }
    }

    /// <summary>Ended and started: it knows no client any more.</summary>
    public void Restart()
    {
        End();
        listener = Listen();
    }

    public void End()
    {
        lock (gate)
        {
            listener.Dispose();
            clients.ForEach(client => client.Dispose());
            clients.Clear();
            calls.Clear();
            File.Delete(SocketPath);
        }
    }

    public void Dispose()
    {
        End();
        Directory.Delete(folder, recursive: true);
    }

    static ulong Now => (ulong)BootTimeProvider.Monotonic().TotalSeconds;

    Socket Listen()
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(SocketPath));
        socket.Listen(5);
        new Thread(() => Accept(socket)) { IsBackground = true }.Start();
        return socket;
    }

    void Accept(Socket socket)
    {
        try
        {
            while (true)
            {
                var client = socket.Accept();
                lock (gate)
                {
                    clients.Add(client);
                }
                new Thread(() => Serve(client)) { IsBackground = true }.Start();
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
            // The daemon ended.
        }
    }

    void Serve(Socket client)
    {
        var message = new byte[WdmdMessage.Bytes];
        try
        {
            while (true)
            {
                for (var read = 0; read < message.Length;)
                {
                    var part = client.Receive(message.AsSpan(read));
                    if (part == 0)
                    {
                        return;
                    }
                    read += part;
                }
                if (Answer(client, message))
                {
                    client.Send(message);
                }
            }
        }
        catch (Exception ended) when (ended is SocketException or ObjectDisposedException)
        {
            // The client or the daemon ended.
        }
    }

    /// <returns>Whether there is one; it takes the place of the question.</returns>
    bool Answer(Socket client, byte[] message)
    {
        lock (gate)
        {
            if (!clients.Contains(client))
            {
                // Of the daemon before this one.
                return false;
            }
            var command = WdmdMessage.Command(message);
            calls.Add(command switch
            {
                WdmdMessage.Register => "register",
                WdmdMessage.Hold => "hold",
                WdmdMessage.LetGo => "let go",
                WdmdMessage.Live => BinaryPrimitives.ReadUInt64LittleEndian(message.AsSpan(40)) == 0 ? "nothing outstanding" : "live",
                WdmdMessage.Status => "status",
                _ => $"open {WdmdMessage.FireTimeout(message).TotalSeconds}",
            });
            if (command == WdmdMessage.Open && opensWhenAsked)
            {
                if (!Refuses)
                {
                    (fires, lastKeepalive) = ((uint)WdmdMessage.FireTimeout(message).TotalSeconds, NeverFeeds ? 0 : Now);
                }
                BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(20), Refuses ? 0 : fires);
                return true;
            }
            if (command != WdmdMessage.Status)
            {
                return false;
            }
            BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(16), fires >= Seconds ? 10u : 5u);
            BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(20), fires);
            BinaryPrimitives.WriteUInt64LittleEndian(message.AsSpan(24), lastKeepalive);
            return true;
        }
    }
}
