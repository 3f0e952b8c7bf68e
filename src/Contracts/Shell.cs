namespace OvirtSpm.Contracts;

/// <summary>Quotes the arguments of a command in a message. Root pastes such a command, and a user chose the names in it.</summary>
static class Shell
{
    /// <summary>Returns the value as one word of a POSIX shell.</summary>
    /// <remarks>It uses backslashes, because a message puts the whole command in single quotes.</remarks>
    public static string Word(object? value)
    {
        var text = PlainText.Line($"{value}");
        return text.Length == 0 ? "\"\"" : string.Concat(text.Select(one => IsLiteral(one) ? $"{one}" : $"\\{one}"));
    }

    static bool IsLiteral(char one) =>
        !char.IsAscii(one) || char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.' or '/' or ':' or '@' or '+' or ',' or '=' or '%';
}
