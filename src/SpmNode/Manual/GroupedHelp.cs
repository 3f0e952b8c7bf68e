using System.CommandLine;
using System.CommandLine.Invocation;

namespace OvirtSpm.SpmNode.Manual;

/// <summary>Adds examples to the standard help, and lists the top-level commands by purpose.</summary>
/// <param name="sections">Each heading, by the name of the first command below it.</param>
sealed class GroupedHelp(SynchronousCommandLineAction standard, IReadOnlyDictionary<string, string> sections) : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var (command, output) = (parseResult.CommandResult.Command, parseResult.InvocationConfiguration.Output);
        if (command is not RootCommand)
        {
            standard.Invoke(parseResult);
            var examples = Examples.Of(Verb.NameOf(parseResult.CommandResult), isGroup: command.Subcommands.Count > 0).ToList();
            output.Write(examples is [] ? "" : $"Examples:\n  {string.Join("\n  ", examples)}\n\n");
            return 0;
        }
        using var plain = new StringWriter();
        parseResult.InvocationConfiguration.Output = plain;
        standard.Invoke(parseResult);
        output.Write(sections.Aggregate($"{plain}".Replace("\n\nCommands:", "", StringComparison.Ordinal), (text, first) =>
            text.Replace($"\n  {first.Key} ", $"\n\n{first.Value}:\n  {first.Key} ", StringComparison.Ordinal)));
        return 0;
    }
}
