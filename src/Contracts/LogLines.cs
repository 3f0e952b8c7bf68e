using Microsoft.Extensions.Logging;

namespace OvirtSpm.Contracts;

/// <summary>
/// Writes to the node's log. The text is not treated as a message template, because guest and volume names may contain braces.
/// </summary>
static class LogLines
{
    /// <summary>Logs normal activity.</summary>
    public static void Info(this ILogger log, string line) => log.Write(LogLevel.Information, line);

    /// <summary>Logs a condition that needs an operator's attention.</summary>
    public static void Warn(this ILogger log, string line) => log.Write(LogLevel.Warning, line);

    /// <summary>Logs a failure that loses something, or that stops the node or its host.</summary>
    public static void Error(this ILogger log, string line) => log.Write(LogLevel.Error, line);

    public static void Write(this ILogger log, LogLevel level, string line) =>
        log.Log(level, default, line, null, static (text, _) => text);
}
