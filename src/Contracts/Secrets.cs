using System.Text.RegularExpressions;

namespace OvirtSpm.Contracts;

/// <summary>Removes access tokens, and the credentials and queries of URLs, from text that is about to be logged.</summary>
static partial class Secrets
{
    public static string Redact(string text) =>
        text.Contains("://", StringComparison.Ordinal) || text.Contains($"{AccessToken.Kind}.", StringComparison.Ordinal)
            ? Query().Replace(Credentials().Replace(Token().Replace(text, "$1***"), "://***@"), "$1***") : text;

    [GeneratedRegex("(" + AccessToken.Kind + @"\.)[\w-]{16,}\.\d+\.[\w-]+")]
    private static partial Regex Token();

    [GeneratedRegex(@"://[^/\s]+@")]
    private static partial Regex Credentials();

    [GeneratedRegex("""(://[^/\s?][^\s?]{0,2048}\?)[^\s'"\\]+""")]
    private static partial Regex Query();
}
