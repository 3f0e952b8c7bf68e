using System.Text.RegularExpressions;

namespace OvirtSpm.SpmNode.Tests.Surface;

/// <summary>Resolves the relative links of Markdown pages as GitHub does.</summary>
static class MarkdownLinks
{
    public static IEnumerable<string> Broken(string page) =>
        Regex.Matches(Prose(page), @"\]\(([^):\s]+)\)").Select(link => link.Groups[1].Value)
            .Where(link => !Resolves(link[0] == '#' ? page + link : Path.Combine(Path.GetDirectoryName(page)!, link)))
            .Select(link => $"{page}: {link}");

    /// <param name="target">A path, optionally followed by <c>#anchor</c>.</param>
    public static bool Resolves(string target) => target.Split('#') is [var page, var anchor]
        ? File.Exists(page) && Prose(page).Split('\n').Any(line => line.StartsWith('#') && Anchor(line) == anchor)
        : Path.Exists(target);

    public static string Anchor(string heading) =>
        Regex.Replace(heading.TrimStart('#', ' ').ToLowerInvariant(), @"[^\w -]", "").Replace(' ', '-');

    static string Prose(string page) => string.Concat(File.ReadAllText(page).Split("```").Where((_, index) => index % 2 == 0));
}
