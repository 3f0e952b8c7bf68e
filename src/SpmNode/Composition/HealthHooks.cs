using OvirtSpm.Health;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>Passes an announcement to the hooks in <c>hooks.d/health</c>. Names reach them only as the values of variables.</summary>
/// <param name="domainName">The name that this host has for the domain.</param>
sealed class HealthHooks(HookFolder folder, Guid domain, string domainName)
{
    /// <summary>Linux limits each variable to 128 KiB, and a character has up to four bytes.</summary>
    const int LongestValue = 30_000;

    public Task<IReadOnlyList<string>> RunAsync(Announcement announcement)
    {
        var (mark, problems) = announcement;
        return folder.HealthAsync(problems is [] ? "cleared" : "raised",
        [
            ("SPM_CODE", mark.Code),
            ("SPM_SEVERITY", mark.Severity),
            ("SPM_DOMAIN", $"{domain}"),
            ("SPM_DOMAIN_NAME", domainName),
            ("SPM_TITLE", problems is [var worst, ..] ? PlainText.Line(worst.Title) : $"{mark.Code} has ended"),
            ("SPM_TEXT", Lines(problems.Select(problem => problem.Text))),
            ("SPM_COMMAND", Lines(problems.Select(problem => problem.Command))),
            ("SPM_HOSTS", Lines(problems.SelectMany(problem => problem.Hosts))),
            ("SPM_GUESTS", Lines(problems.SelectMany(problem => problem.Guests))),
            ("SPM_DISKS", Lines(problems.SelectMany(problem => problem.Disks))),
        ]);
    }

    static string Lines(IEnumerable<string> values)
    {
        var length = 0;
        return string.Join('\n', values.Distinct().Select(PlainText.Line).TakeWhile(line => (length += line.Length + 1) <= LongestValue));
    }
}
