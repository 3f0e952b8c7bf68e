using Microsoft.Extensions.Logging;
using OvirtSpm.Linux;
using OvirtSpm.Monitor;

namespace OvirtSpm.Node.Startup;

/// <summary>The node's log on stderr. Lines have a priority prefix under systemd's journal, and a timestamp otherwise.</summary>
/// <remarks>
/// The framework's console logger is unsuitable: it loses its queued lines when the process is killed, and bypasses the filter for control
/// characters. Its systemd format also adds a category to each message and joins all lines.
/// </remarks>
static class NodeLog
{
    /// <summary>Directs all categories of this process to stderr.</summary>
    /// <param name="levels">See <see cref="LogLevels"/>.</param>
    /// <returns>The logger for messages to operators.</returns>
    public static ILogger Open(string? levels)
    {
        var forJournal = JournalStream.IsStandardError(Environment.GetEnvironmentVariable("JOURNAL_STREAM"));
        // A last resort: the runtime raises this only when it collects the task.
        TaskScheduler.UnobservedTaskException += (_, lost) =>
        {
            if (lost.Exception.GetBaseException() is var failed && !IsClosedConnection(failed))
            {
                Defects.Note(failed, "a background operation");
            }
        };
        return Open(levels, new NodeLogProvider(
            (level, text) => Console.Error.WriteLine(forJournal ? ForJournal(level, text) : ForTerminal(DateTime.UtcNow, text)),
            OpenAudit()));
    }

    /// <summary>The message transport does not await its writes, which fail like this when a peer has died.</summary>
    public static bool IsClosedConnection(Exception failed) => failed is DotNetty.Codecs.DecoderException
        ? failed.InnerException is ObjectDisposedException
        : failed is ObjectDisposedException && failed.StackTrace?.Contains("at DotNetty.", StringComparison.Ordinal) == true;

    public static ILogger Open(string? levels, ILoggerProvider provider)
    {
        DiagnosticLog.Use(new LoggerFactory([provider], LogLevels.Parse(levels)));
        MonitorTrace.Qmp = DiagnosticLog.Qmp.IsDebugEnabled ? line => DiagnosticLog.Qmp.Debug($"{line}") : null;
        MonitorTrace.PortFailed = failed => Defects.Note(failed, "a guest's watch");
        return DiagnosticLog.Node.Logger;
    }

    /// <summary>Writes machine-readable audit lines unchanged, except for the journal's priority prefix.</summary>
    public static Action<string> OpenAudit()
    {
        var priority = JournalStream.IsStandardError(Environment.GetEnvironmentVariable("JOURNAL_STREAM")) ? "<5>" : "";
        return line => Console.Error.WriteLine(priority + line);
    }

    public static string ForTerminal(DateTime now, string text) => $"{now:HH:mm:ss.fff} {PlainText.Indented(text)}";

    /// <summary>The journal adds its own timestamps, and treats each line as a separate message that needs a priority.</summary>
    public static string ForJournal(LogLevel level, string text)
    {
        var priority = level switch
        {
            LogLevel.Critical => "<2>",
            LogLevel.Error => "<3>",
            LogLevel.Warning => "<4>",
            LogLevel.Information => "<6>",
            _ => "<7>",
        };
        return priority + PlainText.Indented(text).Replace("\n", $"\n{priority}", StringComparison.Ordinal);
    }
}
