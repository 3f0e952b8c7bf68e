using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace OvirtSpm.EndToEnd.Live;

/// <summary>A guest agent on a socket. Before each answer comes one that a former connection left in the channel.</summary>
sealed class AgentDouble : IDisposable
{
    readonly Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    public AgentDouble(string path)
    {
        listener.Bind(new UnixDomainSocketEndPoint(Path = path));
        listener.Listen();
        _ = ServeAsync();
    }

    public string Path { get; }

    public bool IsFrozen { get; private set; }

    public int Freezes { get; private set; }

    public void Dispose() => listener.Dispose();

    async Task ServeAsync()
    {
        while (true)
        {
            await AnswerAsync(await listener.AcceptAsync()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    async Task AnswerAsync(Socket connection)
    {
        using var lines = new StreamReader(new NetworkStream(connection, ownsSocket: true));
        var asked = JsonNode.Parse(await lines.ReadLineAsync() ?? "{}")!;
        (IsFrozen, Freezes) = $"{asked["execute"]}" switch
        {
            "guest-fsfreeze-freeze" => (true, Freezes + 1),
            "guest-fsfreeze-thaw" => (false, Freezes),
            _ => (IsFrozen, Freezes),
        };
        await connection.SendAsync(Encoding.UTF8.GetBytes($$"""{"error":{"class":"GenericError","desc":"old"},"id":1}{{"\n"}}{"return":1,"id":{{asked["id"]}}}{{"\n"}}"""));
    }
}
