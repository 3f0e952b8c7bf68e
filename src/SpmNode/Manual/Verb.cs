using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Help;
using System.CommandLine.Parsing;

namespace OvirtSpm.SpmNode.Manual;

/// <summary>A command and its full name, such as <c>spm volume create</c>.</summary>
sealed record Verb(string Name, Command Command)
{
    /// <summary>The program's name as users type it. The root command's own name depends on the executable file.</summary>
    public const string Program = "spm";

    /// <summary>Lists all visible commands, each before its subcommands.</summary>
    public static IEnumerable<Verb> All(Command root) => Below(Program, root);

    public IEnumerable<Option> Options => Command.Options.Where(option => !option.Hidden);

    public IEnumerable<Command> Commands => Command.Subcommands.Where(command => !command.Hidden);

    /// <summary>False for a switch such as <c>--json</c>.</summary>
    public static bool TakesValue(Option option) =>
        option is not (HelpOption or VersionOption) && option.ValueType != typeof(bool) && option.ValueType != typeof(bool?) && option.Arity.MaximumNumberOfValues > 0;

    /// <remarks>Omits Windows-style aliases such as <c>/?</c>.</remarks>
    public static IEnumerable<string> NamesOf(Option option) => option.Aliases.Prepend(option.Name).Distinct().Where(name => name.StartsWith('-'));

    /// <summary>The fixed set of accepted values; empty if any value is accepted.</summary>
    public static IReadOnlyList<string> WordsOf(Symbol symbol) => [.. symbol.GetCompletions(CompletionContext.Empty).Select(word => word.Label)];

    static IEnumerable<Verb> Below(string name, Command command) =>
        command.Subcommands.Where(part => !part.Hidden).SelectMany(part => Below($"{name} {part.Name}", part)).Prepend(new Verb(name, command));

    /// <summary>
    /// Returns the full command name. The root is always "spm": the parser names it after the process, which may be another program.
    /// </summary>
    public static string NameOf(CommandResult result) =>
        result.Parent is CommandResult above ? $"{NameOf(above)} {result.Command.Name}" : "spm";
}
