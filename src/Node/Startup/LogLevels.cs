using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Startup;

/// <summary>Parses <c>--log-level</c>: a level, levels for single categories, or both, as in <c>debug,qmp=info</c>.</summary>
static class LogLevels
{
    /// <exception cref="Refusal">A level or category is unknown.</exception>
    public static LoggerFilterOptions Parse(string? setting)
    {
        var filter = new LoggerFilterOptions { MinLevel = LogLevel.Information };
        var items = (setting ?? "").ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var parts in items.Select(item => item.Split('=', 2, StringSplitOptions.TrimEntries)))
        {
            var category = parts.Length == 2 ? CategoryOf(parts[0]) : null;
            filter.Rules.Add(new LoggerFilterRule(providerName: null, category, LevelOf(parts[^1]), filter: null));
        }
        return filter;
    }

    static string CategoryOf(string name) => DiagnosticLog.All.Any(log => log.Category == name) ? name : throw Refusal.Invalid(
        $"'{name}' is not a log category: --log-level accepts {string.Join(", ", DiagnosticLog.All.Select(log => log.Category))}.");

    static LogLevel LevelOf(string name) => name switch
    {
        "debug" or "trace" => LogLevel.Debug,
        "info" or "information" => LogLevel.Information,
        "warning" or "warn" => LogLevel.Warning,
        "error" or "err" => LogLevel.Error,
        _ => throw Refusal.Invalid(
            $"'{name}' is not a log level: use --log-level debug, info, warning or error, or a list such as info,qmp=debug."),
    };
}
