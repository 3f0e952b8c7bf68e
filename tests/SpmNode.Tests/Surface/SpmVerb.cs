using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Help;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>One command of the program, as System.CommandLine has it.</summary>
/// <param name="Name">Without <c>spm</c>: <c>volume create</c>; empty for the program itself.</param>
sealed record SpmVerb(string Name, Command Command)
{
    /// <summary>Made once: the verbs share their options, and a tree enters itself into each of them.</summary>
    public static IReadOnlyList<SpmVerb> All { get; } = [.. Below("", SpmCommand.Create())];

    /// <summary>A group such as <c>volume</c> does nothing by itself.</summary>
    public bool IsGroup => Command.Subcommands.Count > 0;

    public string? Original => Synonyms.OriginalOf(Command);

    /// <summary>Without <c>--help</c>, which every command has.</summary>
    public IEnumerable<Option> Options => Command.Options.Where(option => option is not HelpOption && !option.Hidden);

    /// <summary>The words it takes and no others; empty for one that takes any.</summary>
    public static IReadOnlyList<string> WordsOf(Option option) => TakesValue(option) ? Words(option) : [];

    public static IReadOnlyList<string> WordsOf(Argument argument) => Words(argument);

    /// <summary>False for a switch such as <c>--json</c>.</summary>
    public static bool TakesValue(Option option) => option.ValueType != typeof(bool) && option.ValueType != typeof(bool?) && option.Arity.MaximumNumberOfValues > 0;

    static IReadOnlyList<string> Words(Symbol symbol) => [.. symbol.GetCompletions(CompletionContext.Empty).Select(word => word.Label).Order(StringComparer.Ordinal)];

    static IEnumerable<SpmVerb> Below(string name, Command command) =>
        command.Subcommands.Where(part => !part.Hidden).SelectMany(part => Below($"{name} {part.Name}".Trim(), part)).Prepend(new SpmVerb(name, command));
}
