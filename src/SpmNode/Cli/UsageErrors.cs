using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Reports command-line errors and suggests corrections.</summary>
static class UsageErrors
{
    /// <returns>The exit code.</returns>
    public static int Report(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [] or ["help"])
        {
            // 'spm' or 'spm volume' alone lists the commands. Unless help was requested, use stderr, so that a script with an empty
            // variable does not mistake the list for a result.
            var asked = parsed.UnmatchedTokens.Count > 0;
            parsed.RootCommandResult.Command.Parse([.. Manual.Verb.NameOf(parsed.CommandResult).Split(' ')[1..], "--help"])
                .Invoke(new InvocationConfiguration { Output = asked ? Console.Out : Console.Error });
            return asked ? 0 : 2;
        }
        var verb = Manual.Verb.NameOf(parsed.CommandResult);
        var messages = parsed.Errors.Select(error => Explain(error, parsed)).Distinct().ToList();
        // An unknown subcommand also causes a "missing command" error; report only the cause.
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [var unknown, ..])
        {
            messages = [$"unknown command '{verb} {unknown}'.{CommandSuggestion.For(unknown, parsed.CommandResult)}"];
        }
        return Failures.Report($"{string.Join('\n', messages)}\nTry: {verb} --help", nameof(RefusalCode.Invalid));
    }

    /// <summary>Reports an unknown option that the parser has accepted as an argument, such as a disk name.</summary>
    /// <returns>The exit code; null if there is no such option.</returns>
    public static int? ReportOptionAsName(ParseResult parsed)
    {
        // Skip everything after '--', and the arguments of a program to be run, which has its own options.
        var options = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .Where(token => token.Value is ['-', '-', _, ..] or ['-', >= 'a' and <= 'z' or >= 'A' and <= 'Z', ..]);
        var names = parsed.CommandResult.Children.OfType<ArgumentResult>().Where(result => result.Argument.Name != "command")
            .SelectMany(result => result.Tokens);
        if (names.Intersect<Token>(options, ReferenceEqualityComparer.Instance).FirstOrDefault() is not { Value: var unknown })
        {
            return null;
        }
        var (verb, known) = (Manual.Verb.NameOf(parsed.CommandResult), parsed.CommandResult.Command.Options.Select(one => one.Name));
        return Failures.Report(
            $"'{verb}' has no option '{unknown}'.{Suggestion(unknown, known)} If that is a name, put '--' before it.\nTry: {verb} --help",
            nameof(RefusalCode.Invalid));
    }

    static string Explain(ParseError error, ParseResult parsed)
    {
        if (error.SymbolResult is OptionResult { Option: var option, Tokens: [{ Value: var value }] } && Expected(option.ValueType, value) is { } expected)
        {
            return $"{option.Name} takes {expected}, not '{value}': {option.Description}.";
        }
        if (error.SymbolResult is ArgumentResult { Tokens: [], Argument.Name: var missing })
        {
            return $"the argument <{missing}> is missing.";
        }
        var unknown = parsed.UnmatchedTokens.FirstOrDefault(token => token.StartsWith('-') && error.Message.Contains($"'{token}'", StringComparison.Ordinal));
        return unknown is null
            ? error.Message : error.Message + Suggestion(unknown, parsed.CommandResult.Command.Options.Select(one => one.Name));
    }

    static string Suggestion(string typed, IEnumerable<string> known) =>
        NearWord.Find(typed, known) is { } near ? $" Did you mean '{near}'?" : "";

    /// <returns>A description of the expected type, or null if the value's type is not the problem.</returns>
    static string? Expected(Type type, string value) => (Nullable.GetUnderlyingType(type) ?? type) switch
    {
        var number when number == typeof(int) && !int.TryParse(value, CultureInfo.InvariantCulture, out _) => "a whole number",
        var number when number == typeof(double) && !double.TryParse(value, CultureInfo.InvariantCulture, out _) => "a number",
        var uuid when uuid == typeof(Guid) && !Guid.TryParse(value, out _) => "a UUID",
        var flag when flag == typeof(bool) && !bool.TryParse(value, out _) => "true or false",
        _ => null,
    };
}
