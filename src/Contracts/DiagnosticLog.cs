using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace OvirtSpm.Contracts;

/// <summary>One category of this process's log. It is silent until a node or gateway calls <see cref="Use"/>.</summary>
/// <remarks>Categories are static, so that any layer can log. Messages for operators go to the logger that a class is given.</remarks>
sealed class DiagnosticLog(string category)
{
    public static readonly DiagnosticLog Node = new("node"), Api = new("api"), Tasks = new("task"), Qmp = new("qmp"),
        Processes = new("process"), Commits = new("commit"), Migration = new("migration");

    public static readonly IReadOnlyList<DiagnosticLog> All = [Node, Api, Tasks, Qmp, Processes, Commits, Migration];

    public string Category => category;

    public ILogger Logger { get; private set; } = NullLogger.Instance;

    public bool IsDebugEnabled { get; private set; }

    public static void Use(ILoggerFactory factory)
    {
        foreach (var log in All)
        {
            log.Logger = factory.CreateLogger(log.Category);
            log.IsDebugEnabled = log.Logger.IsEnabled(LogLevel.Debug);
        }
    }

    /// <summary>The interpolated values are not evaluated unless debug lines are enabled. They must not include secrets.</summary>
    public void Debug([InterpolatedStringHandlerArgument("")] ref DebugText text)
    {
        if (IsDebugEnabled)
        {
            Logger.Write(LogLevel.Debug, text.Finish());
        }
    }

    [InterpolatedStringHandler]
    public ref struct DebugText
    {
        DefaultInterpolatedStringHandler text;

        public DebugText(int literalLength, int formattedCount, DiagnosticLog log, out bool isEnabled)
        {
            isEnabled = log.IsDebugEnabled;
            text = isEnabled ? new(literalLength, formattedCount) : default;
        }

        public void AppendLiteral(string value) => text.AppendLiteral(value);

        public void AppendFormatted<T>(T value, string? format = null) => text.AppendFormatted(value, format);

        public string Finish() => text.ToStringAndClear();
    }
}
