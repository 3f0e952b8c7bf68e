using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Api.Web;

/// <summary>A size that a user has typed into the web UI, as the command line would read it.</summary>
sealed record TypedSize(long Bytes, string Words)
{
    /// <summary>The command line only warns of a smaller size without a unit, but on the page nobody means bytes.</summary>
    const long SmallestWithoutUnit = 1 << 20;

    /// <param name="present">The size to which a text with a leading '+' adds.</param>
    public static TypedSize Read(string text, long present)
    {
        text = text.Trim();
        var (error, bare) = (SizeText.TryParse(text, DomainLimits.LargestDiskBytes, out var bytes), text.Replace(',', '.'));
        if (bytes < SmallestWithoutUnit && text is [.., var last] && char.IsAsciiDigit(last)
            && SizeText.TryParse($"{bare}G", DomainLimits.LargestDiskBytes, out _) == SizeError.None)
        {
            throw Refusal.Invalid($"'{text}' has no unit. For GiB, write {bare}G.");
        }
        if (error != SizeError.None)
        {
            throw Refusal.Invalid($"{SizeText.Explain(error, text, DomainLimits.LargestDiskBytes)}.");
        }
        bytes += text.StartsWith('+') ? Math.Clamp(present, 0, DomainLimits.LargestDiskBytes) : 0;
        return new(bytes, SizeText.Format(bytes));
    }
}
