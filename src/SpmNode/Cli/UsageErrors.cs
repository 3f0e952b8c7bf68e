using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>A command line that cannot be read: what is wrong with it, and what was probably meant.</summary>
static class UsageErrors
{
    /// <returns>The exit code.</returns>
    public static int Tell(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [] or ["help"])
        {
            // 'spm' or 'spm volume' alone: which commands there are. On stderr: a script whose variable was empty must not take it for an answer.
            var asked = parsed.UnmatchedTokens.Count > 0;
            command.Parse(["--help"]).Invoke(new InvocationConfiguration { Output = asked ? Console.Out : Console.Error });
            return asked ? 0 : 2;
        }
        var verb = NameOf(parsed.CommandResult);
        var said = parsed.Errors.Select(error => Explain(error, parsed)).Distinct().ToList();
        // After a word that is no command of the group, that one is missing, too.
        if (command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [var unknown, ..])
        {
            said = [$"unknown command '{verb} {unknown}'.{Meant(unknown, command.Subcommands.Select(one => one.Name))}"];
        }
        return Failures.Tell($"{string.Join('\n', said)}\nTry: {verb} --help", nameof(RefusalCode.Invalid));
    }

    /// <summary>The parser takes an unknown option for an argument, such as the name of a disk.</summary>
    /// <returns>The exit code; null if there is no such option.</returns>
    public static int? TellOptionAsName(ParseResult parsed)
    {
        // Behind '--' anything is a name, and a program that is to be run has options of its own.
        var options = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .Where(token => token.Value is ['-', '-', _, ..] or ['-', >= 'a' and <= 'z' or >= 'A' and <= 'Z', ..]);
        var names = parsed.CommandResult.Children.OfType<ArgumentResult>().Where(result => result.Argument.Name != "command")
            .SelectMany(result => result.Tokens);
        if (names.Intersect<Token>(options, ReferenceEqualityComparer.Instance).FirstOrDefault() is not { Value: var unknown })
        {
            return null;
        }
        var (verb, known) = (NameOf(parsed.CommandResult), parsed.CommandResult.Command.Options.Select(one => one.Name));
        return Failures.Tell(
            $"'{verb}' has no option '{unknown}'.{Meant(unknown, known)} If that is a name, put '--' before it.\nTry: {verb} --help",
            nameof(RefusalCode.Invalid));
    }

    /// <summary>The root command is named after the process, which need not be this program.</summary>
    static string NameOf(CommandResult result) => result.Parent is CommandResult above ? $"{NameOf(above)} {result.Command.Name}" : "spm";

    static string Explain(ParseError error, ParseResult parsed)
    {
        if (error.SymbolResult is OptionResult { Option: var option, Tokens: [{ Value: var value }] } && Expected(option.ValueType, value) is { } expected)
        {
            return $"{option.Name} takes {expected}, not '{value}': {option.Description}.";
        }
        var unknown = parsed.UnmatchedTokens.FirstOrDefault(token => token.StartsWith('-') && error.Message.Contains($"'{token}'", StringComparison.Ordinal));
        return unknown is null ? error.Message : error.Message + Meant(unknown, parsed.CommandResult.Command.Options.Select(one => one.Name));
    }

    static string Meant(string typed, IEnumerable<string> known) => NearWord.Find(typed, known) is { } near ? $" Did you mean '{near}'?" : "";

    /// <returns>What would have been right; null where the value is not what is wrong.</returns>
    static string? Expected(Type type, string value) => (Nullable.GetUnderlyingType(type) ?? type) switch
    {
        var number when number == typeof(int) && !int.TryParse(value, CultureInfo.InvariantCulture, out _) => "a whole number",
        var number when number == typeof(double) && !double.TryParse(value, CultureInfo.InvariantCulture, out _) => "a number",
        var uuid when uuid == typeof(Guid) && !Guid.TryParse(value, out _) => "a UUID",
        var flag when flag == typeof(bool) && !bool.TryParse(value, out _) => "true or false",
        _ => null,
    };
}
