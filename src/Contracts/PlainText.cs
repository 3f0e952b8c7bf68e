using System.Globalization;

namespace OvirtSpm.Contracts;

/// <summary>
/// Sanitizes text from guests, other hosts and tools for printing, so that it cannot move the cursor, or change colors or the text
/// direction.
/// </summary>
static class PlainText
{
    /// <summary>Also replaces line breaks, so the result is a single line.</summary>
    public static string Line(string text) => Replace(text, keepLines: false);

    /// <summary>Further lines are indented, so that none of them looks like a message of its own.</summary>
    public static string Indented(string text) => Replace(text, keepLines: true).Replace("\n", "\n  ", StringComparison.Ordinal);

    /// <summary>Replaces what XML cannot represent: most control characters, U+FFFE, U+FFFF and unpaired surrogates.</summary>
    public static string Xml(string text) => string.Concat(text.EnumerateRunes()
        .Select(one => one.Value is (< ' ' and not ('\t' or '\n' or '\r')) or 0xFFFE or 0xFFFF ? "\uFFFD" : one.ToString()));

    public static char Of(char one) => IsHarmless(one) ? one : '?';

    static string Replace(string text, bool keepLines) =>
        text.All(one => IsHarmless(one) && one != '\n') ? text : string.Concat(text.Select(one => one == '\n' && !keepLines ? '?' : Of(one)));

    static bool IsHarmless(char one) => char.GetUnicodeCategory(one) switch
    {
        UnicodeCategory.Control => one is '\n' or '\t',
        UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator => false,
        // Replace bidirectional controls. Keep joiners, which occur in words and emoji.
        UnicodeCategory.Format => one is not ((>= '\u202A' and <= '\u202E') or (>= '\u2066' and <= '\u2069') or '\u200E' or '\u200F' or '\u061C'),
        _ => true,
    };
}
