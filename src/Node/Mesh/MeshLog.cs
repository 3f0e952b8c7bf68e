using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Mesh;

/// <summary>
/// Copies Akka's warnings to the node's log, each kind at most once an hour and on one line. Connection warnings are dropped, because the
/// node reports unreachable hosts itself.
/// </summary>
sealed class MeshLog : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    static readonly TimeSpan Again = TimeSpan.FromHours(1);

    static readonly string[] ofConnections =
    [
        "Cluster Node", "No response from remote", "Association with remote system", "Disassociated", "Tried to associate",
        "heartbeat interval is growing",
    ];

    readonly Dictionary<string, long> loggedAt = [];

    public MeshLog()
    {
        var log = Context.System.Settings.Setup.Get<MeshSetup>().Value.Log;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(entry =>
        {
            var line = FirstLine(entry);
            // Identify the kind of warning by its text up to the first address or number.
            var kind = new string([.. line.TakeWhile(c => c is not '[' && !char.IsAsciiDigit(c))]);
            if (ofConnections.Any(words => line.StartsWith(words, StringComparison.Ordinal)))
            {
                return;
            }
            if (!loggedAt.TryGetValue(kind, out var at) || Environment.TickCount64 - at > Again.TotalMilliseconds)
            {
                loggedAt[kind] = Environment.TickCount64;
                log.Warn($"host messaging: {line}");
            }
        });
    }

    static string FirstLine(LogEvent entry) =>
        ((entry.Message?.ToString() is { Length: > 0 } text ? text : entry.Cause?.Message) ?? entry.LogSource).Split('\n')[0].Trim();
}
