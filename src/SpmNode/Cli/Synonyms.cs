using System.CommandLine;
using System.Runtime.CompilerServices;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Offers a command in a second place where users look for it.</summary>
static class Synonyms
{
    static readonly ConditionalWeakTable<Command, string> originals = [];

    /// <param name="original">The full name under which the reference describes the command.</param>
    public static Command As(this Command command, string name, string original)
    {
        var synonym = new Command(name, command.Description) { Action = command.Action };
        command.Arguments.ToList().ForEach(synonym.Add);
        command.Options.ToList().ForEach(synonym.Add);
        originals.Add(synonym, original);
        return synonym.In(CommandScopes.Of(command));
    }

    public static string? OriginalOf(Command command) => originals.TryGetValue(command, out var name) ? name : null;
}
