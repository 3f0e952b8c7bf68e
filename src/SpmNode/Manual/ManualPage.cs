using System.CommandLine;
using System.Text;

namespace OvirtSpm.SpmNode.Manual;

/// <summary>Generates a command's man(7) page from its <c>--help</c> text.</summary>
static class ManualPage
{
    const string Files = """
        .SH FILES
        .TP
        /etc/spm/node.json
        The settings of this host's node.
        .TP
        /run/spm
        The node's socket, and the sockets of active volumes.
        .TP
        /var/lib/spm
        Persistent state.

        """;

    const string ExitStatus = """
        .SH EXIT STATUS
        .TP
        0
        success
        .TP
        1
        refused or failed; the reason is on stderr
        .TP
        2
        usage error

        """;

    /// <summary>The page's file name, such as <c>spm-volume-create.1</c>.</summary>
    public static string FileName(Verb verb) => $"{Joined(verb.Name)}.1";

    public static string Of(Command root, Verb verb, string version)
    {
        var help = HelpText.Of(root, verb);
        var about = string.Join(' ', help["Description"].Select(line => line.Term + (line.Text.Length > 0 ? " " + line.Text : "")));
        var page = new StringBuilder();
        page.Append($".TH {Escaped(Joined(verb.Name).ToUpperInvariant())} 1 \"\" \"ovirt\\-spm {Escaped(version)}\" \"ovirt\\-spm\"\n");
        page.Append($".SH NAME\n{Escaped(Joined(verb.Name))} \\- {Escaped(FirstSentence(about))}\n");
        page.Append($".SH SYNOPSIS\n.B {Escaped(verb.Name)}\n{Escaped(help["Usage"][0].Term[(root.Name.Length + verb.Name.Length - Verb.Program.Length)..].Trim())}\n");
        page.Append($".SH DESCRIPTION\n{Escaped(about)}\n");
        foreach (var heading in help.Sections.Keys.Except(["Description", "Usage"]).OrderBy(one => one is "Options" or "Examples"))
        {
            Append(page, heading, help[heading]);
        }
        page.Append(verb.Command is RootCommand || verb.Name == $"{Verb.Program} node" ? Files : "");
        // The description of this command has its exit codes.
        page.Append(verb.Name == $"{Verb.Program} health" ? "" : ExitStatus);
        List<string> others = [.. verb.Name.Contains(' ', StringComparison.Ordinal) ? [verb.Name[..verb.Name.LastIndexOf(' ')]] : Array.Empty<string>(), .. verb.Commands.Select(one => $"{verb.Name} {one.Name}")];
        page.Append($".SH SEE ALSO\n{string.Join(",\n", others.Select(other => $".BR {Escaped(Joined(other))} (1)"))}\n");
        return page.Replace(",\n.BR", " ,\n.BR").ToString();
    }

    static void Append(StringBuilder page, string heading, IReadOnlyList<HelpText.Line> lines)
    {
        if (lines.Count == 0)
        {
            return;
        }
        page.Append($".SH {heading.ToUpperInvariant()}\n");
        foreach (var line in lines)
        {
            page.Append($".TP\n\\fB{Escaped(line.Term)}\\fR\n{Escaped(line.Text)}\n");
        }
    }

    static string Joined(string name) => name.Replace(' ', '-');

    /// <summary>For apropos, which shows one line.</summary>
    static string FirstSentence(string text) => text.Split(". ")[0].TrimEnd('.');

    /// <remarks>roff treats a line that starts with a dot or an apostrophe as a request.</remarks>
    static string Escaped(string text)
    {
        var safe = text.Replace("\\", "\\e", StringComparison.Ordinal).Replace("-", "\\-", StringComparison.Ordinal).Replace("'", "\\(aq", StringComparison.Ordinal);
        return safe is ['.', ..] ? "\\&" + safe : safe;
    }
}
