using System.CommandLine;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Released;

/// Scripts and units that were written for the last release go on working.
public sealed class ReleasedCommandLineTests
{
    /// <summary>Its lines are of the forms <c>volume create | --format</c> and <c>host prefer | arg 1</c>.</summary>
    static readonly ILookup<string, string> Released =
        ReleasedLines.Of("cli.txt").Select(line => line.Split('|', StringSplitOptions.TrimEntries)).ToLookup(one => one[0], one => one[1]);

    [Fact]
    public void Every_command_option_and_argument_is_there()
    {
        List<string> broken = [];
        foreach (var command in Released)
        {
            var now = Find(command.Key) is { } verb ? PartsOf(verb.Command) : [];
            broken.AddRange(command.Except(now).Select(part => $"{command.Key} | {part}"));
        }
        ReleasedLines.AssertKept("The command line", broken);
    }

    /// A command that was complete then must be complete now.
    [Fact]
    public void Nothing_is_required_that_the_release_did_not_have()
    {
        List<string> broken = [];
        foreach (var verb in SpmVerb.All.Where(verb => Released.Contains(verb.Name)))
        {
            var options = verb.Options.Where(option => option.Required).Select(option => option.Name);
            var count = verb.Command.Arguments.Count(argument => argument.Arity.MinimumNumberOfValues > 0);
            var added = options.Concat(Arguments(count)).Except(Released[verb.Name]);
            broken.AddRange(added.Select(part => $"spm {verb.Name} without {part}, which is new and required"));
        }
        ReleasedLines.AssertKept("The command line", broken);
    }

    static List<string> PartsOf(Command command) =>
        ["", .. command.Options.SelectMany(option => option.Aliases.Prepend(option.Name)), .. Arguments(command.Arguments.Count)];

    static IEnumerable<string> Arguments(int count) => Enumerable.Range(1, count).Select(number => $"arg {number}");

    static SpmVerb? Find(string name) => SpmVerb.All.SingleOrDefault(verb => verb.Name == name);
}
