using System.CommandLine;
using System.CommandLine.Parsing;
using OvirtSpm.SpmNode.Manual;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>Finds the command that a user meant: another word for it, the same word in another group, or a typo.</summary>
static class CommandSuggestion
{
    static readonly string[] sameMeaning =
    [
        "stop shutdown poweroff destroy", "start resume boot poweron",
        "delete remove forget rm del destroy drop", "list ls", "info show get inspect describe status", "create add new make take",
        "resize grow extend expand enlarge", "clone copy cp duplicate", "revert restore rollback recover", "move migrate mv",
        "compact shrink sparsify trim", "protect lock", "unprotect unlock", "snapshot snap", "guest vm vms", "domain pool storage",
        "events log logs", "cancel abort stop", "import upload", "export download", "verify check",
    ];

    /// <summary>The whole command tree. A command line that starts with a group was parsed with only that one.</summary>
    static Command Root(CommandResult result) => result.Parent is CommandResult above ? Root(above)
        : result.Command.Subcommands.Count > 1 ? result.Command : SpmCommand.Create();

    /// <returns>A question to append to the error, or nothing.</returns>
    public static string For(string typed, CommandResult group)
    {
        var word = typed.Trim().ToLowerInvariant();
        var here = group.Command.Subcommands.Where(one => !one.Hidden).Select(one => one.Name).ToList();
        var meanings = sameMeaning.Select(line => line.Split(' ')).Where(line => line.Contains(word));
        string[] words = [word, .. meanings.SelectMany(line => line)];
        string? Elsewhere(string name) => string.Join("' or '", Verb.All(Root(group)).Where(verb => verb.Command.Name == name)
            .Select(verb => verb.Name).Take(2)) is { Length: > 0 } names ? names : null;

        var meant = words.FirstOrDefault(here.Contains) ?? Elsewhere(word) ?? NearWord.Find(word, here)
            ?? (words is [_, var usual, ..] ? Elsewhere(usual) : null);
        return meant is null ? "" : $" Did you mean '{meant}'?";
    }
}
