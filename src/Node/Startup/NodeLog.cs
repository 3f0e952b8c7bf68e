using Microsoft.Extensions.Logging;
using OvirtSpm.Linux;
using OvirtSpm.Monitor;

namespace OvirtSpm.Node.Startup;

/// <summary>The log of a node: lines on stderr, with their time for people, with their priority for systemd's journal.</summary>
/// <remarks>
/// The console logger of the framework writes from a queue, whose end is lost with a process that is killed, past what keeps control characters from the terminal;
/// and its format for systemd puts a category before each text and everything on one line.
/// </remarks>
static class NodeLog
{
    /// <summary>Directs all categories of this process to stderr.</summary>
    /// <param name="levels">See <see cref="LogLevels"/>.</param>
    /// <returns>The logger for messages to operators.</returns>
    public static ILogger Open(string? levels)
    {
        var forJournal = JournalStream.ReadsErrors(Environment.GetEnvironmentVariable("JOURNAL_STREAM"));
        // A last resort: the runtime raises this only when it collects the task.
        TaskScheduler.UnobservedTaskException += (_, lost) => Defects.Note(lost.Exception.GetBaseException(), "a background operation");
        return Open(levels, new NodeLogProvider(
            (level, text) => Console.Error.WriteLine(forJournal ? ForJournal(level, text) : ForPeople(DateTime.UtcNow, text)),
            OpenAudit()));
    }

    public static ILogger Open(string? levels, ILoggerProvider provider)
    {
        DiagnosticLog.Use(new LoggerFactory([provider], LogLevels.Parse(levels)));
        MonitorTrace.Qmp = DiagnosticLog.Qmp.IsDebugEnabled ? line => DiagnosticLog.Qmp.Debug($"{line}") : null;
        MonitorTrace.PortFailed = failed => Defects.Note(failed, "a guest's watch");
        return DiagnosticLog.Node.Logger;
    }

    /// <summary>For programs: a line as it is, with a priority where the journal reads.</summary>
    public static Action<string> OpenAudit()
    {
        var priority = JournalStream.ReadsErrors(Environment.GetEnvironmentVariable("JOURNAL_STREAM")) ? "<5>" : "";
        return line => Console.Error.WriteLine(priority + line);
    }

    public static string ForPeople(DateTime now, string text) => $"{now:HH:mm:ss.fff} {PlainText.Indented(text)}";

    /// <summary>The journal has its own time, and takes every line for a message with a priority of its own.</summary>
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
