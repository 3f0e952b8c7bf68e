using System.CommandLine;
using System.CommandLine.Parsing;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>A parsed command line whose options can be replaced.</summary>
sealed record TypedCommand(ParseResult Parsed, string[] Words)
{
    /// <summary>The command's name without <c>spm</c>, such as <c>volume list</c>.</summary>
    public string Name => Parsed.CommandResult is { Parent: CommandResult { Parent: not null } group } verb
        ? $"{group.Command.Name} {verb.Command.Name}" : Parsed.CommandResult.Command.Name;

    /// <summary>The node that the user has named.</summary>
    public string? Url => (Value("--url") ?? Environment.GetEnvironmentVariable("SPM_URL")) is { Length: > 0 } url && Takes("--url")
        ? TypedAddress.Parse(url) : null;

    public bool Takes(string option) => Option(option) is not null;

    public bool Has(string option) => Result(option) is { Implicit: false };

    public string? Value(string option) => Result(option)?.Tokens is [var only] ? only.Value : null;

    public IReadOnlyList<string> Arguments(params string[] names) =>
    [
        .. Parsed.CommandResult.Children.OfType<ArgumentResult>().Where(result => names.Contains(result.Argument.Name))
            .SelectMany(result => result.Tokens).Select(token => token.Value),
    ];

    /// <param name="value">Null removes the option.</param>
    public TypedCommand With(string option, string? value)
    {
        if (Option(option) is not { } known)
        {
            return this;
        }
        string[] names = [known.Name, .. known.Aliases];
        var options = Words.TakeWhile(word => word != "--").ToArray();
        string[] words =
        [
            .. options.Where((word, at) => !names.Contains(word.Split('=', ':')[0]) && (at == 0 || !names.Contains(options[at - 1]))),
            .. value is null ? Array.Empty<string>() : [option, value], .. Words[options.Length..],
        ];
        var changed = new TypedCommand(Parsed.RootCommandResult.Command.Parse(words), words);
        return changed.Parsed.Errors is [] && changed.Value(option) == value ? changed
            : throw Refusal.Invalid($"on a host with several domains, {option} must be on the command line, not in a response file.");
    }

    /// <summary>The same command for the node of a domain.</summary>
    public TypedCommand At(DomainNode domain) => With("--domain", null).With("--url", domain.Url)
        .With("--config", Value("--config") ?? domain.Local?.File);

    public static Option? OptionOf(Command command, string name) =>
        command.Options.FirstOrDefault(option => option.Name == name || option.Aliases.Contains(name));

    Option? Option(string name) => OptionOf(Parsed.CommandResult.Command, name);

    OptionResult? Result(string name) => Option(name) is { } option ? Parsed.GetResult(option) : null;
}
