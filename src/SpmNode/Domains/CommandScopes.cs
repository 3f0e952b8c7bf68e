using System.CommandLine;
using System.Runtime.CompilerServices;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Attaches a <see cref="DomainScope"/> to a command. Every command with <c>--url</c> or <c>--domain</c> needs one.</summary>
static class CommandScopes
{
    static readonly ConditionalWeakTable<Command, Func<ParseResult, DomainScope>> declared = [];

    /// <summary>Declares the scope of a command, or of all commands of a group.</summary>
    public static Command In(this Command command, DomainScope scope)
    {
        command.Subcommands.ToList().ForEach(part => part.In(scope));
        if (scope != DomainScope.None)
        {
            return command.In(_ => scope);
        }
        declared.Add(command, _ => scope);
        return command;
    }

    /// <summary>Declares a scope that depends on the arguments. A command that only has <c>--url</c> gets <c>--domain</c>, too.</summary>
    public static Command In(this Command command, Func<ParseResult, DomainScope> scope)
    {
        if (Takes(command, "--url") && !Takes(command, "--domain"))
        {
            command.Add(new Option<string>("--domain") { Description = "the name of a domain, as in 'spm domain list'" });
        }
        declared.Add(command, scope);
        return command;
    }

    public static bool LacksScope(Command command) => AccessesDomain(command) && !declared.TryGetValue(command, out _);

    /// <remarks>The parser may have chosen another action than the command's, such as the help.</remarks>
    public static DomainScope Of(ParseResult parsed) => parsed.CommandResult.Command is var command
        && parsed.Action == command.Action && AccessesDomain(command) ? Of(command)(parsed) : DomainScope.None;

    public static Func<ParseResult, DomainScope> Of(Command command) => declared.TryGetValue(command, out var scope) ? scope
        : throw new InvalidOperationException($"the command '{command.Name}' must declare its DomainScope with In().");

    static bool AccessesDomain(Command command) => Takes(command, "--url") || Takes(command, "--domain");

    static bool Takes(Command command, string option) => TypedCommand.OptionOf(command, option) is not null;
}
