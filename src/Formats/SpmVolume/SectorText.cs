using System.Text;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>Short texts in sectors of ours: UTF-8, padded with NUL, without control characters.</summary>
internal static class SectorText
{
    public static readonly UTF8Encoding Encoding = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <returns>Why the text cannot be stored, or null if it can.</returns>
    /// <param name="blanks">Whether spaces are allowed.</param>
    public static string? ProblemOf(string what, string text, int most, bool blanks = false)
    {
        if (text.Any(c => char.IsControl(c) || (char.IsWhiteSpace(c) && !(blanks && c == ' '))))
        {
            return $"the {what} has {(blanks ? "" : "blanks or ")}control characters; remove them";
        }

        try
        {
            var bytes = Encoding.GetByteCount(text);
            return bytes <= most ? null : $"the {what} is {bytes} bytes long, but the maximum is {most}; shorten it";
        }
        catch (EncoderFallbackException)
        {
            return $"the {what} is not valid text";
        }
    }

    /// <param name="most">The size of the field. The bytes after the text must be zero.</param>
    public static bool TryRead(ReadOnlySpan<byte> sector, int offset, int length, int most, out string text)
    {
        text = "";
        if (length > most || !SectorSeal.IsZero(sector[(offset + length)..(offset + most)]))
        {
            return false;
        }

        try
        {
            text = Encoding.GetString(sector.Slice(offset, length));
            return true;
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }
}
