using System.CommandLine;
using OvirtSpm.SpmNode.Manual;
using OvirtSpm.SpmNode.Settings;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>
/// <c>spm manual</c>: writes the manual pages, shell completions and example settings, for installations without a package.
/// </summary>
static class ManualVerb
{
    public static Command Create()
    {
        var directory = new Argument<string>("DIRECTORY") { Description = "e.g. /usr/local/share, or ~/.local/share for the current user" };
        var verb = new Command("manual", "Write the manual pages, completions for bash, zsh and fish, and an example node.json. "
            + "The Debian package includes them.") { directory };
        verb.SetAction(parsed =>
        {
            var written = Write(SpmCommand.Create(), parsed.GetValue(directory)!);
            Console.Out.WriteLine($"{written} files written under {parsed.GetValue(directory)}");
        });
        return verb;
    }

    /// <returns>The number of files written.</returns>
    static int Write(Command root, string directory)
    {
        List<(string Path, string Text)> files =
        [
            .. Verb.All(root).Select(verb => ($"man/man1/{ManualPage.FileName(verb)}", ManualPage.Of(root, verb, ThisHost.Build))),
            ($"bash-completion/completions/{Verb.Program}", BashCompletion.Of(root)),
            ($"zsh/site-functions/_{Verb.Program}", ZshCompletion.Of(root)),
            ($"fish/vendor_completions.d/{Verb.Program}.fish", FishCompletion.Of(root)),
            ("spm/node.json", SettingsExample.Text()),
        ];
        foreach (var (path, text) in files)
        {
            var target = Path.Combine(directory, path);
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.WriteAllText(target, text);
        }
        return files.Count;
    }
}
