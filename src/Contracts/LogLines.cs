using Microsoft.Extensions.Logging;

namespace OvirtSpm.Contracts;

/// <summary>
/// Writes to the node's log. The text is not treated as a message template, because guest and volume names may contain braces.
/// </summary>
static class LogLines
{
    /// <summary>Logs normal activity.</summary>
    public static void Say(this ILogger log, string line) => log.Tell(LogLevel.Information, line);

    /// <summary>Logs a condition that needs an operator's attention.</summary>
    public static void Warn(this ILogger log, string line) => log.Tell(LogLevel.Warning, line);

    /// <summary>Logs a failure that loses something, or that stops the node or its host.</summary>
    public static void Fail(this ILogger log, string line) => log.Tell(LogLevel.Error, line);

    public static void Tell(this ILogger log, LogLevel level, string line) => log.Log(level, default, line, null, static (text, _) => text);
}
