using System.CommandLine;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using OvirtSpm.Node.Startup;
using OvirtSpm.SpmNode.Manual;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.SpmNode.Tests.Surface;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Packaging;

/// What the package has beside the program says what the program does.
public sealed partial class ManualTests
{
    static readonly Command root = SpmVerb.All[0].Command;

    [Fact]
    public void Each_command_has_a_manual_page_with_all_that_its_help_has()
    {
        foreach (var verb in Verb.All(root))
        {
            var source = ManualPage.Of(root, verb, "1.2.3");
            Assert.DoesNotContain(source.Split('\n'), line => line.StartsWith('\''));
            Assert.All(source.Split('\n').Where(line => line.StartsWith('.')), line => Assert.Matches("^[.](TH|SH|TP|BR|B)( |$)", line));
            var page = Plain(source);
            Assert.Contains($"\n{verb.Name.Replace(' ', '-')} - ", page);
            var terms = verb.Options.SelectMany(Verb.NamesOf).Concat(verb.Commands.Select(command => command.Name)).Concat(verb.Command.Arguments.SelectMany(Verb.WordsOf));
            Assert.All(terms, term => Assert.Contains(page.Split('\n'), line => Words().Split(line).Contains(term)));
            var texts = verb.Options.Select(option => option.Description).Concat(verb.Commands.Select(command => command.Description)).Append(verb.Command.Description);
            Assert.All(texts.OfType<string>(), text => Assert.Contains(text.Split('\n')[0].Trim(), page));
        }
    }

    [Fact]
    public void Bash_offers_the_commands_options_and_values_that_there_are()
    {
        var folder = Directory.CreateTempSubdirectory("spm-completion-");
        try
        {
            var cases = Cases().ToList();
            File.WriteAllText(Path.Combine(folder.FullName, "spm"), BashCompletion.Of(root));
            File.WriteAllLines(Path.Combine(folder.FullName, "typed"), cases.Select(one => one.Typed));
            const string Ask = """
                source "$1/spm" || exit 1
                spm() { :; }
                while read -r line; do
                    COMP_WORDS=($line '')
                    COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
                    _spm && echo "${COMPREPLY[*]}"
                done <"$1/typed"
                """;
            var answers = Tool.Run("bash", "--norc", "-c", Ask, "bash", folder.FullName).Split('\n');
            Assert.Equal(cases.Select(one => $"{one.Typed}: {one.Offered}"), cases.Zip(answers, (one, answer) => $"{one.Typed}: {answer}"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    static IEnumerable<(string Typed, string Offered)> Cases()
    {
        foreach (var verb in Verb.All(root))
        {
            yield return (verb.Name, string.Join(' ', verb.Commands.Select(command => command.Name).Concat(verb.Command.Arguments.SelectMany(SpmVerb.WordsOf))
                .Concat(verb.Options.SelectMany(option => option.Aliases.Prepend(option.Name).Distinct()).Where(name => name.StartsWith("--", StringComparison.Ordinal)))));
            foreach (var option in verb.Options.Where(SpmVerb.TakesValue).Where(option => option.Name != "--help" && option.Name != "--version"))
            {
                yield return ($"{verb.Name} {option.Name}", string.Join(' ', Verb.WordsOf(option)));
            }
        }
    }

    [Theory]
    [InlineData("zsh")]
    [InlineData("fish")]
    [Trait("suite", "product")]
    public void Other_shells_can_read_theirs(string shell)
    {
        Tool.Needs(shell);
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, shell == "zsh" ? ZshCompletion.Of(root) : FishCompletion.Of(root));
            Assert.Equal((0, "", ""), Tool.Try(shell, "-n", file));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void The_example_of_node_json_has_every_key_with_its_default()
    {
        var file = Path.GetTempFileName();
        try
        {
            var text = SettingsExample.Text();
            File.WriteAllText(file, text);
            Assert.Equal(["Listen", "Lun"], Read(file).Keys.Order());
            // The defaults are comments: taken into account they change nothing.
            File.WriteAllText(file, DefaultLine().Replace(text, "  \""));
            var (read, unset) = (new NodeOptions(), new NodeOptions());
            new ConfigurationBuilder().AddInMemoryCollection(Read(file)).Build().Bind(read);
            foreach (var key in typeof(NodeOptions).GetProperties().Where(key => key.Name is not ("HostId" or "Listen" or "Lun")))
            {
                Assert.Matches($"(?i)\n  // .+\n  // \"{key.Name}\": ", text);
                Assert.Equal(key.GetValue(unset), key.GetValue(read));
            }
        }
        finally
        {
            File.Delete(file);
        }
    }

    static Dictionary<string, string?> Read(string file) => SettingsFile.Read(file, optional: false, Assert.Fail).ToDictionary();

    static string Plain(string page) => Macro().Replace(page.Replace("\\fB", "", StringComparison.Ordinal).Replace("\\fR", "", StringComparison.Ordinal), "")
        .Replace("\\(aq", "'", StringComparison.Ordinal).Replace("\\-", "-", StringComparison.Ordinal)
        .Replace("\\&", "", StringComparison.Ordinal).Replace("\\e", "\\", StringComparison.Ordinal);

    [GeneratedRegex("^[.](SH|BR|B) ", RegexOptions.Multiline)]
    private static partial Regex Macro();

    [GeneratedRegex("[ ,|<>]+")]
    private static partial Regex Words();

    [GeneratedRegex("^  // \"", RegexOptions.Multiline)]
    private static partial Regex DefaultLine();
}
