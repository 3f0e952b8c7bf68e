using System.Text;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Orders;

/// <summary>
/// A client of the QEMU guest agent. Replies are untrusted: their size is limited, and only success or failure is acted on.
/// </summary>
public sealed class GuestAgent(IQmpTransport transport, TimeProvider clock)
{
    private const int LongestAnswerBytes = 64 << 10;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(5);

    /// <exception cref="IOException">The agent did not reply; it may still execute the command.</exception>
    /// <exception cref="QmpCommandException">The agent rejected the command. A failed freeze leaves nothing frozen.</exception>
    public async Task RunAsync(string command, TimeSpan? timeout = null)
    {
        timeout ??= ReplyTimeout;
        using var limit = new CancellationTokenSource(timeout.Value, clock);
        try
        {
            await using var stream = await transport.ConnectAsync(limit.Token);
            // The channel outlives connections, so replies to an earlier connection may arrive first.
            var id = clock.GetTimestamp();
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"{{\"execute\":\"{command}\",\"id\":{id}}}\n"), limit.Token);
            var lines = new QmpLineReader(stream, LongestAnswerBytes);
            while (await lines.ReadAsync(limit.Token) is { } line)
            {
                switch (QmpParser.Parse(line, 0))
                {
                    case QmpMessage.Return done when done.Id == id:
                        return;
                    case QmpMessage.Error refused when refused.Id == id:
                        throw new QmpCommandException(command, "GenericError", string.Concat(refused.Description.Where(c => !char.IsControl(c)).Take(200)));
                }
            }
            throw new IOException("the guest agent closed the connection");
        }
        catch (OperationCanceledException)
        {
            throw new IOException($"the guest agent did not respond within {timeout.Value.TotalSeconds:0} s");
        }
    }
}
