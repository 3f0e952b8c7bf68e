using System.Globalization;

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

    /// <summary>Returns the end of a command that takes this name. A name that looks like an option must follow <c>--</c>.</summary>
    /// <param name="options">The command's options, which are quoted already.</param>
    public static string Name(object? name, string options = "") => Ending([name], options);

    /// <inheritdoc cref="Name"/>
    public static string Names(object? first, object? second, string options = "") => Ending([first, second], options);

    /// <summary>Returns a word for a registered guest that is valid anywhere in a command of spm.</summary>
    public static string Guest(string name, Guid uuid) => name.StartsWith('-') ? $"{uuid}" : Word(name);

    /// <summary>Returns the words with which virsh finds the guest of this name or UUID, and no other.</summary>
    public static string Domain(string guest)
    {
        if (LooksLikeDomainId(guest))
        {
            return $"$(virsh list --all --uuid --name | sed -n \"s/^\\(\\S*\\) {guest}$/\\1/p\")";
        }
        return guest.StartsWith('-') ? $"--domain {Word(guest)}" : Word(guest);
    }

    /// <summary>virsh takes such a name for the id of a running domain, which is usually another guest.</summary>
    public static bool LooksLikeDomainId(string guest) => int.TryParse(guest, CultureInfo.InvariantCulture, out var id) && id >= 0;

    static string Ending(object?[] names, string options)
    {
        var words = string.Join(' ', names.Select(Word));
        if (names.Any(name => $"{name}".StartsWith('-')))
        {
            return options == "" ? $"-- {words}" : $"{options} -- {words}";
        }
        return options == "" ? words : $"{words} {options}";
    }

    static bool IsLiteral(char one) =>
        !char.IsAscii(one) || char.IsAsciiLetterOrDigit(one) || one is '-' or '_' or '.' or '/' or ':' or '@' or '+' or ',' or '=' or '%';
}
