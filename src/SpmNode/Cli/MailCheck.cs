namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks that the example hook can send its mails. Otherwise that would show only in the log, at the first problem.</summary>
static class MailCheck
{
    public static IEnumerable<Finding> Run(string hooks, Func<string, string?> findProgram)
    {
        var hook = Path.Combine(hooks, "health", "mail");
        if (CallsMail(hook) && findProgram("mail") is null)
        {
            yield return Finding.Note("hooks", $"{hook} needs the program 'mail', which is missing. Install it (Debian: bsd-mailx)");
        }
    }

    static bool CallsMail(string hook)
    {
        try
        {
            return File.Exists(hook) && File.ReadAllText(hook).Contains("mail -s ", StringComparison.Ordinal);
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
