using System.CommandLine;
using System.Runtime.CompilerServices;

namespace OvirtSpm.Terminal;

/// <summary>The storage or the node that was chosen for a command line. It takes the place of <c>--domain</c> and <c>--url</c>.</summary>
sealed record CommandTarget(string? Location, string? Url)
{
    static readonly ConditionalWeakTable<ParseResult, CommandTarget> chosen = [];

    /// <returns>Null if the options apply as they were typed.</returns>
    public static CommandTarget? Of(ParseResult parsed) => chosen.TryGetValue(parsed, out var target) ? target : null;

    public ParseResult Bind(ParseResult parsed)
    {
        chosen.Add(parsed, this);
        return parsed;
    }
}
