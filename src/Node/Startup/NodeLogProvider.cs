using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Startup;

/// <summary>Formats log entries and writes them synchronously, so that a node that is killed loses none.</summary>
/// <remarks>Scripts match the messages for operators, so only debug lines and defects are prefixed with a category and scopes.</remarks>
/// <param name="audit">Receives one line of JSON for each defect.</param>
sealed class NodeLogProvider(Action<LogLevel, string> write, Action<string> audit) : ILoggerProvider
{
    readonly LoggerExternalScopeProvider scopes = new();

    public ILogger CreateLogger(string categoryName) => new CategoryLogger(this, categoryName);

    public void Dispose()
    {
    }

    void Write(LogLevel level, string category, string message, Exception? defect)
    {
        write(level, Secrets.Redact(defect is not null ? $"defect {category}{Labels()}: {message}\n{defect}"
            : level <= LogLevel.Debug ? $"debug {category}{Labels()}: {message}" : message));
        if (defect is not null)
        {
            audit(JsonSerializer.Serialize(
                new { audit = "defect", time = DateTimeOffset.UtcNow, what = Secrets.Redact(message), why = defect.GetType().Name }));
        }
    }

    string Labels()
    {
        List<object?> all = [];
        scopes.ForEachScope(static (scope, list) => list.Add(scope), all);
        return string.Concat(all.OfType<LogScope>().Where(scope => scope.IsOpen).Select(scope => $" [{scope}]"));
    }

    sealed class CategoryLogger(NodeLogProvider provider, string category) : ILogger
    {
        public IDisposable BeginScope<TState>(TState state) where TState : notnull => provider.scopes.Push(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            provider.Write(logLevel, category, formatter(state, exception), exception);
    }
}
