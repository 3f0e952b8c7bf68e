using System.Text.RegularExpressions;

namespace OvirtSpm.Storage.Block.Setup;

/// <summary>lvm2's <c>global_filter</c>: which devices it opens.</summary>
static class DeviceFilter
{
    static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Builds a filter pattern that rejects exactly this name.</summary>
    public static string Rejecting(string name) => $"r|^{Regex.Replace(name, "[.+]", "[$0]")}$|";

    /// <summary>Whether a name needs no more escaping than <see cref="Rejecting"/> applies, in a pattern and in lvm2's quotes.</summary>
    public static bool CanBeNamed(string name) => name.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '_' or '-' or '.' or ':' or '+' or '=' or '@' or ',');

    /// <summary>
    /// Evaluates a filter as lvm2 does. For each name of a device, the first matching pattern decides. The device is rejected if at least
    /// one name is rejected and none is accepted.
    /// </summary>
    /// <returns>Whether the device is rejected and, if a pattern explicitly accepts it, that pattern and the matching name.</returns>
    public static (bool Rejected, string? AcceptedBy, string? AcceptedName) Evaluate(
        IReadOnlyList<string> patterns, IReadOnlyList<string> names)
    {
        var rejected = false;
        foreach (var name in names)
        {
            if (patterns.FirstOrDefault(pattern => Matches(pattern, name)) is not { } first)
            {
                continue;
            }
            if (first[0] == 'a')
            {
                return (false, first, name);
            }
            rejected = true;
        }
        return (rejected, null, null);
    }

    static bool Matches(string pattern, string name)
    {
        var end = pattern.Length > 2 ? pattern.LastIndexOf(Closing(pattern[1])) : -1;
        try
        {
            return end > 1 && pattern[0] is 'a' or 'r' && Regex.IsMatch(name, pattern[2..end], RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (ArgumentException)
        {
            throw Refusal.Invalid($"the pattern '{pattern}' in devices/global_filter cannot be parsed; nothing was changed. "
                + "Inspect it with lvmconfig devices/global_filter.");
        }
    }

    static char Closing(char open) => open switch { '(' => ')', '[' => ']', '{' => '}', _ => open };
}
