using Microsoft.Extensions.Logging;

namespace OvirtSpm.Contracts;

/// <summary>A logger that writes each line synchronously, on the calling thread.</summary>
sealed class LineLog(Action<LogLevel, string> write) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel))
        {
            write(logLevel, formatter(state, exception) + (exception is null ? "" : Secrets.Redact($"\n{exception}")));
        }
    }
}
