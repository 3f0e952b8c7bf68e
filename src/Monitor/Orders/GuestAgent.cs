using System.Text;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Orders;

/// <summary>QEMU's guest agent. The guest writes its answers: they are bounded, and only their kind is believed.</summary>
public sealed class GuestAgent(IQmpTransport transport, TimeProvider clock)
{
    private const int LongestAnswerBytes = 64 << 10;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <exception cref="IOException">It did not answer; it may still do it.</exception>
    /// <exception cref="QmpCommandException">It refused. A freeze that fails leaves nothing frozen.</exception>
    public async Task RunAsync(string command)
    {
        using var limit = new CancellationTokenSource(Patience, clock);
        try
        {
            await using var stream = await transport.ConnectAsync(limit.Token);
            // The channel outlives connections: answers to a former one may come first.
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
            throw new IOException($"the guest agent did not respond within {Patience.TotalSeconds:0} s");
        }
    }
}
