using System.Text;

namespace OvirtSpm.Formats.Xleases;

/// <summary>Names in the index: printable ASCII, padded with zeros.</summary>
internal static class XleasesText
{
    /// <returns>Null if the field is not a valid name; empty if it is all zeros.</returns>
    public static string? Read(ReadOnlySpan<byte> field)
    {
        var end = field.IndexOf((byte)0);
        var used = end < 0 ? field : field[..end];
        return used.ContainsAnyExceptInRange((byte)'!', (byte)'~') || field[used.Length..].ContainsAnyExcept((byte)0) ? null : Encoding.ASCII.GetString(used);
    }

    public static bool Fits(string name, int fieldBytes) => name.Length <= fieldBytes && !name.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <exception cref="ArgumentException">The name is too long or has invalid characters.</exception>
    public static void Write(string name, Span<byte> field)
    {
        if (!Fits(name, field.Length))
        {
            throw new ArgumentException(
                $"'{name}' cannot be stored in the index: use at most {field.Length} printable ASCII characters without " +
                "blanks", nameof(name));
        }

        field.Clear();
        Encoding.ASCII.GetBytes(name, field);
    }
}
