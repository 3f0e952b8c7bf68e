using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Terminal;

/// <summary>Parses sizes on the command line.</summary>
static class Sizes
{
    /// <summary>A smaller size without a unit is probably a mistake, and causes a warning.</summary>
    const long SmallestPlausible = 1 << 20;

    public static long Parse(string text) => text.TrimStart().StartsWith('+')
        ? throw Refusal.Invalid($"'{text}' is an increment; an absolute size is expected here, for example 8G.")
        : Read(text);

    /// <summary>Parses an absolute size or, with a leading '+', an increment, as lvextend and qemu-img do.</summary>
    public static SizeChange ParseChange(string text) => new(Read(text), IsIncrement: text.TrimStart().StartsWith('+'));

    static long Read(string text)
    {
        var error = SizeText.TryParse(text, DomainLimits.LargestDiskBytes, out var bytes);
        if (error != SizeError.None)
        {
            throw Refusal.Invalid(SizeText.Explain(error, text, DomainLimits.LargestDiskBytes) + ".");
        }
        if (bytes < SmallestPlausible && char.IsAsciiDigit(text.TrimEnd()[^1]))
        {
            Console.Error.WriteLine($"spm: warning: '{text}' has no unit, so it is {bytes} bytes. Did you mean {text.Trim()}G?");
        }
        return bytes;
    }
}

/// <param name="IsIncrement">Whether the value is an increment rather than an absolute size.</param>
readonly record struct SizeChange(long Bytes, bool IsIncrement)
{
    /// <param name="present">The current size in bytes.</param>
    public long From(long present) => IsIncrement ? present + Bytes : Bytes;
}
