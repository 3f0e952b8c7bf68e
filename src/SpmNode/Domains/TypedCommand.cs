using System.CommandLine;
using System.CommandLine.Parsing;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>A parsed command line, with the common options by name.</summary>
sealed record TypedCommand(ParseResult Parsed, string[] Words)
{
    /// <summary>The command's name without <c>spm</c>, such as <c>volume list</c>.</summary>
    public string Name => Parsed.CommandResult is { Parent: CommandResult { Parent: not null } group } verb
        ? $"{group.Command.Name} {verb.Command.Name}" : Parsed.CommandResult.Command.Name;

    /// <summary>The node that the user has named.</summary>
    public string? Url => (Value("--url") ?? Environment.GetEnvironmentVariable("SPM_URL")) is { Length: > 0 } url && Takes("--url")
        ? TypedAddress.Parse(url) : null;

    /// <summary>The command opens the storage itself. The router has replaced a domain's name by then.</summary>
    public bool HasLocation => CommandTarget.Of(Parsed) is { } target ? target.Location is not null : Has("--lun");

    public bool Takes(string option) => Option(option) is not null;

    public bool Has(string option) => Result(option) is { Implicit: false };

    public string? Value(string option) => Result(option)?.Tokens is [var only] ? only.Value : null;

    /// <summary>The same command for the node of a domain. It gets its own parse result, because several may run at once.</summary>
    public ParseResult At(string url) => new CommandTarget(null, url).Bind(Parse(Parsed.RootCommandResult.Command, Words));

    /// <summary>By default, the parser would replace a name that begins with <c>@</c> by the content of a file.</summary>
    public static ParseResult Parse(Command root, string[] words) => root.Parse(words, new() { ResponseFileTokenReplacer = null });

    public static Option? OptionOf(Command command, string name) =>
        command.Options.FirstOrDefault(option => option.Name == name || option.Aliases.Contains(name));

    Option? Option(string name) => OptionOf(Parsed.CommandResult.Command, name);

    OptionResult? Result(string name) => Option(name) is { } option ? Parsed.GetResult(option) : null;
}
