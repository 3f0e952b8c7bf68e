using System.CommandLine;
using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>Looks up every <c>spm</c> command that the program's texts, its scripts and its alerts name.</summary>
public sealed partial class AdvisedCommandTests
{
    static readonly string[] Folders = ["src", "packaging", "integrations", "docker"];

    /// <summary>The texts that begin with the program's name, and are not commands.</summary>
    static readonly string[] Sentences = ["takes ", "needs ", "adds ", "set-up"];

    [Fact]
    public void Each_advised_command_and_its_options_exist()
    {
        var files = Folders.SelectMany(folder => Directory.EnumerateFiles(Clone.At(folder), "*", SearchOption.AllDirectories))
            .Where(file => !Generated().IsMatch(Path.GetRelativePath(Clone.At(""), file)));
        List<string> wrong = [];
        var count = 0;
        foreach (var file in files)
        {
            foreach (var advice in CommandsIn(File.ReadAllText(file)).Where(text => !Sentences.Any(text.StartsWith)))
            {
                count++;
                if (FaultOf(advice) is { } fault)
                {
                    wrong.Add($"{Path.GetFileName(file)}: 'spm {advice}': {fault}");
                }
            }
        }

        Assert.True(wrong is [], string.Join('\n', wrong));
        Assert.InRange(count, 600, int.MaxValue);
    }

    [Theory]
    [InlineData("""Move the role first with 'spm host hand-over'.""", "'hand-over' is not a command")]
    [InlineData("""$"run 'spm host " + $"fense {Shell.Word(host)}'" """, "'fense' is not a command")]
    [InlineData("""$"run 'spm host fence {Shell.Word("b")} --force'" """, "--force is not an option")]
    [InlineData("""new(code, text, "spm hosts")""", "'hosts' is not a command")]
    [InlineData("""$"run 'spm host confirm-dead {name} --yes {name}', then 'spm {noun} list --json'" """, null)]
    public void A_wrong_word_is_found_however_the_message_is_built(string source, string? fault) =>
        Assert.Equal(fault, CommandsIn(source).Select(FaultOf).FirstOrDefault(found => found is not null));

    static IEnumerable<string> CommandsIn(string source) =>
        Advised().Matches(Joint().Replace(source, "")).Select(found => Hole().Replace(found.Groups["words"].Value, "VALUE"));

    static string? FaultOf(string advice)
    {
        var words = advice.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var command = SpmVerb.All[0].Command;
        foreach (var word in words.TakeWhile(word => command.Subcommands.Count > 0 && !word.StartsWith('-')))
        {
            if (word.Any(char.IsUpper))
            {
                // A value chooses the command.
                return null;
            }
            if (command.Subcommands.FirstOrDefault(part => part.Name == word || part.Aliases.Contains(word)) is not { } next)
            {
                return $"'{word}' is not a command";
            }
            command = next;
        }
        var options = words.TakeWhile(word => word != "--").Select(word => OptionName().Match(word).Value);
        var unknown = options.FirstOrDefault(name => name is not ("" or "--help") && !command.Options.Any(option => Has(option, name)));
        return unknown is null ? null : $"{unknown} is not an option";
    }

    static bool Has(Option option, string name) => option.Name == name || option.Aliases.Contains(name);

    /// <summary>A command in quotes, after a colon or an indentation, or as a whole string.</summary>
    [GeneratedRegex("""(?:['"`]|<c>|: |\$\(|  )spm (?=[a-z{])(?<words>(?:\{(?:[^{}]|\{[^{}]*\})*\}|[^'"`<{|;,…)\\\n])*)""")]
    private static partial Regex Advised();

    /// <summary>The place where a string literal continues in the next one.</summary>
    [GeneratedRegex("""["]\s*\+\s*\$?["]""")]
    private static partial Regex Joint();

    [GeneratedRegex(@"\{(?:[^{}]|\{[^{}]*\})*\}")]
    private static partial Regex Hole();

    [GeneratedRegex("^--[a-z][-a-z]*")]
    private static partial Regex OptionName();

    [GeneratedRegex(@"/(bin|obj)/")]
    private static partial Regex Generated();
}
