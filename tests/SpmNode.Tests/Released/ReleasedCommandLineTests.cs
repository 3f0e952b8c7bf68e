using System.CommandLine;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Released;

/// Scripts and units that were written for a release go on working.
public sealed class ReleasedCommandLineTests
{
    /// <remarks><c>volume create | --format &lt;cow|raw&gt;</c>, <c>volume create | --json</c>, <c>host prefer | arg &lt;HOST&gt;</c>: as <c>--help</c> shows them.</remarks>
    sealed record Line(string Verb, string What, string? Value)
    {
        public bool IsArgument => What == "arg";

        public string[] Words => Value?.Contains('|', StringComparison.Ordinal) == true ? Value.Split('|') : [];

        public static Line Parse(string text)
        {
            var (verb, rest) = text.Split(" | ", 2) is [var before, var behind] ? (before, behind) : throw new FormatException($"not a line of cli.txt: '{text}'");
            var words = rest.Split(' ', 2);
            return new Line(verb.Trim(), words[0], words.Length > 1 ? words[1].Trim('<', '>') : null);
        }

        public override string ToString() => $"spm {Verb} {(IsArgument ? "" : What)} {(Value is null ? "" : $"<{Value}>")}".Replace("  ", " ", StringComparison.Ordinal).TrimEnd();
    }

    [Fact]
    public void Every_command_option_and_argument_of_a_release_is_there_and_takes_what_it_took() =>
        ReleasedLines.AssertKept("The command line", ReleasedLines.Of("cli.txt").Select(Line.Parse).Select(line => Broken(line) is { } why ? $"{line}: {why}" : null).OfType<string>());

    /// <remarks>That list has <c>volume create | --format</c> and <c>host prefer | arg 1</c>.</remarks>
    [Theory]
    [InlineData("099f00d")]
    [InlineData("76d3736")]
    [InlineData("e392aff2")]
    [InlineData("1255699d")]
    [InlineData("d099d389")]
    public void Every_command_option_and_argument_of_a_later_release_is_there(string release) => ReleasedLines.AssertKept(
        "The command line",
        ReleasedLines.Of($"{release}/cli.txt").Where(text => Line.Parse(text) is var line && !(Find(line.Verb) is { } verb
            && (line.IsArgument ? int.TryParse(line.Value, out var number) && number <= verb.Command.Arguments.Count
                : line.What == "" || verb.Command.Options.Any(option => Names(option).Contains(line.What))))));

    /// A command that was complete then must be complete now.
    [Fact]
    public void Nothing_is_required_that_a_release_did_not_have() => ReleasedLines.AssertKept(
        "The command line", ReleasedLines.Of("cli.txt").Select(Line.Parse).GroupBy(line => line.Verb).SelectMany(released => Find(released.Key) is not { } verb ? [] :
            verb.Options.Where(option => option.Required && !released.Any(line => Names(option).Contains(line.What))).Select(option => $"spm {released.Key} without {option.Name}, which is new and required")
                .Concat(verb.Command.Arguments.Where(argument => argument.Arity.MinimumNumberOfValues > 0 && !released.Any(line => line.IsArgument && Means(argument, line)))
                    .Select(argument => $"spm {released.Key} without <{argument.Name}>, which is new and required"))));

    static string? Broken(Line line)
    {
        if (Find(line.Verb) is not { } verb)
        {
            return "there is no such command";
        }
        if (verb.IsGroup && verb.Name.Length > 0)
        {
            return "it has become a group of commands and does nothing by itself";
        }
        if (line.IsArgument)
        {
            return verb.Command.Arguments.Any(argument => Means(argument, line)) ? null : "there is no such argument";
        }
        if (verb.Options.FirstOrDefault(option => Names(option).Contains(line.What)) is not { } option)
        {
            return "there is no such option";
        }
        return line.Value is null ? (option.Arity.MinimumNumberOfValues > 0 ? "it was a switch and needs a value now" : null)
            : !SpmVerb.TakesValue(option) ? "it took a value and is a switch now"
            : Refused(line, SpmVerb.WordsOf(option)) is { Length: > 0 } words ? $"it does not take {words} any more"
            : null;
    }

    /// <summary>An argument is known by its name, or by the words it takes.</summary>
    static bool Means(Argument argument, Line line) =>
        line.Words.Length == 0 ? argument.Name == line.Value : SpmVerb.WordsOf(argument) is { Count: > 0 } words && Refused(line, words).Length == 0;

    static string Refused(Line line, IReadOnlyList<string> words) => words.Count == 0 ? "" : string.Join(", ", line.Words.Except(words));

    static IEnumerable<string> Names(Option option) => option.Aliases.Prepend(option.Name);

    static SpmVerb? Find(string name) => SpmVerb.All.SingleOrDefault(verb => verb.Name == name);
}
