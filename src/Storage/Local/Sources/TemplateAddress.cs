using System.Globalization;
using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.Local.Sources;

/// <summary>A template's URL, split into its parts (RFC 3986).</summary>
/// <param name="Typed">The complete URL as entered, including passwords.</param>
/// <param name="User">The user information before <c>@</c>; empty if there is none.</param>
/// <param name="TypedPath">The path, still percent-encoded.</param>
sealed partial record TemplateAddress(string Typed, string Scheme, string User, string Host, int? Port, string TypedPath, string Query)
{
    const string Hidden = "***";

    /// <exception cref="Refusal">The text is not a valid URL.</exception>
    public static TemplateAddress Parse(string typed) => TryParse(typed) ?? throw Refusal.Invalid(
        $"'{Show(typed)}' is not a template address: use SCHEME://HOST/PATH, such as file:///PATH, nbd://HOST/EXPORT or spm://HOST/VOLUME. "
            + "Write '#' as %23, and in a password '/' as %2F, '?' as %3F and '@' as %40.");

    /// <summary>Hides the passwords in an address for display, even if it cannot be parsed.</summary>
    public static string Show(string typed) => TryParse(typed) is { } address ? address.Shown
        // In an invalid URL, a password may be anywhere.
        : typed.AsSpan().IndexOfAny('@', '?') >= 0 ? $"{typed[..Math.Max(typed.IndexOf(':', StringComparison.Ordinal), 0)]}:{Hidden}" : typed;

    public string Path => Uri.UnescapeDataString(TypedPath);

    public string Shown => $"{Scheme}:{(Typed.AsSpan(Scheme.Length + 1).StartsWith("//") ? "//" : "")}{(User.Length > 0 ? Hidden + "@" : "")}{Host}{(Port is { } port ? $":{port}" : "")}{TypedPath}{(Query.Length == 0 ? "" : IsPlain(Scheme) ? "?" + Query : "?" + Hidden)}";

    /// <summary>Removes this address's secrets from a program's output.</summary>
    public string Hide(string output)
    {
        string[] parts = [User, User[(User.IndexOf(':', StringComparison.Ordinal) + 1)..], .. IsPlain(Scheme) ? [] : Query.Split('&').Select(part => part[(part.IndexOf('=', StringComparison.Ordinal) + 1)..])];
        return parts.SelectMany(part => new[] { part, Uri.UnescapeDataString(part) }).Where(part => part.Length > 0).Distinct().OrderByDescending(part => part.Length)
            .Aggregate(output.Replace(Typed, Shown, StringComparison.Ordinal),
                (text, secret) => text.Replace(secret, Hidden, StringComparison.Ordinal));
    }

    /// <summary>Whether the scheme's query string is known to contain no password.</summary>
    static bool IsPlain(string scheme) => scheme is "file" or "nbd" or "nbd+unix";

    static TemplateAddress? TryParse(string typed)
    {
        var parts = Parts().Match(typed);
        string Part(string name) => parts.Groups[name].Value;
        if (!parts.Success || typed.Any(char.IsControl))
        {
            return null;
        }
        int? port = Part("port") is { Length: > 0 } digits ? ushort.TryParse(digits, CultureInfo.InvariantCulture, out var number) ? number : -1 : null;
        // USER:12/34@HOST: a password with a slash that looks like a port and a path.
        var mayHidePassword = port is not null && !IsPlain(Part("scheme")) && Part("user").Length == 0
            && Part("path").Contains('@', StringComparison.Ordinal);
        return port == -1 || mayHidePassword ? null
            : new TemplateAddress(typed, Part("scheme"), Part("user"), Part("host"), port, Part("path"), Part("query"));
    }

    [GeneratedRegex(@"\A(?<scheme>[a-z][a-z0-9+-]*):(//((?<user>[^/?#]*)@)?(?<host>\[[^/?#@\]]+\]|[^/?#:@\[\]]*)(:(?<port>[0-9]+))?(?=[/?]|\z)|(?!//))(?<path>[^?#]*)(\?(?<query>[^#]*))?\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Parts();
}
