using OvirtSpm.Formats.Sizes;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.SpmNode.Manual;
using OvirtSpm.SpmNode.Tests.Surface;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class HelpTests
{
    static readonly System.CommandLine.Command root = SpmVerb.All[0].Command;

    [Fact]
    public void Every_example_parses_and_is_in_the_help_of_its_command() => Assert.All(Examples.All, example =>
    {
        var parsed = root.Parse(example.Split(' ')[1..]);
        Assert.Empty(parsed.Errors);
        var help = HelpText.Of(root, new(Verb.NameOf(parsed.CommandResult), parsed.CommandResult.Command));
        Assert.Contains(example, help["Examples"].Select(line => line.Term));
    });

    [Theory]
    [InlineData("Everyday commands", "disk")]
    [InlineData("Administration commands", "volume")]
    [InlineData("Diagnostic commands", "doctor")]
    public void The_top_level_commands_are_grouped(string heading, string command) =>
        Assert.Contains(command, HelpText.Of(root, new("spm", root))[heading].Select(line => line.Term));

    [Theory]
    [InlineData("disk", "grow", "resize")]
    [InlineData("disk", "RM", "delete")]
    [InlineData("disk", "craete", "create")]
    [InlineData("disk", "attach", "spm guest attach")]
    [InlineData("guest", "shutdown", "stop")]
    [InlineData("guest", "destroy", "stop")]
    [InlineData("disk", "destroy", "delete")]
    [InlineData("guest", "resume", "start")]
    [InlineData("task", "stop", "cancel")]
    [InlineData("snapshot", "restore", "revert")]
    [InlineData("", "clone", "spm disk clone")]
    [InlineData("", "disks", "disk")]
    public void An_unknown_command_gets_a_suggestion(string group, string typed, string meant) =>
        Assert.StartsWith($" Did you mean '{meant}'", CommandSuggestion.For(typed, root.Parse(group).CommandResult));

    [Theory]
    [InlineData("20GB", "20G")]
    [InlineData("20 gb", "20G")]
    [InlineData("1,5G", "1.5G")]
    [InlineData("+1,5 TB", "+1.5T")]
    [InlineData("1,024MiB", "1024M")]
    public void An_ambiguous_size_is_refused_with_its_spelling(string typed, string meant) =>
        Assert.Contains($"write {meant}.", SizeText.Explain(SizeText.TryParse(typed, long.MaxValue, out _), typed, long.MaxValue));

    [Fact]
    public void Gi_is_a_unit() => Assert.Equal(20L << 30, OvirtSpm.Terminal.Sizes.Parse("20Gi"));
}
