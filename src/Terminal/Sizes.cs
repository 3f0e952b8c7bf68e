using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Terminal;

/// <summary>Sizes as people type them.</summary>
static class Sizes
{
    /// <summary>No disk, extent or reserve is meant to be smaller.</summary>
    const long SmallestMeant = 1 << 20;

    public static long Parse(string text) => text.TrimStart().StartsWith('+')
        ? throw Refusal.Invalid($"'{text}' is an increment; an absolute size is expected here, for example 8G.")
        : Read(text);

    /// <summary>A new size, or with '+' how much is added, as lvextend and qemu-img take it.</summary>
    public static SizeChange ParseChange(string text) => new(Read(text), IsMore: text.TrimStart().StartsWith('+'));

    static long Read(string text)
    {
        var error = SizeText.TryParse(text, DomainLimits.LargestDiskBytes, out var bytes);
        if (error != SizeError.None)
        {
            throw Refusal.Invalid(SizeText.Explain(error, text, DomainLimits.LargestDiskBytes) + ".");
        }
        if (bytes < SmallestMeant && char.IsAsciiDigit(text.TrimEnd()[^1]))
        {
            Console.Error.WriteLine($"spm: warning: '{text}' has no unit, so it is {bytes} bytes. Did you mean {text.Trim()}G?");
        }
        return bytes;
    }
}

/// <param name="IsMore">Added to what is there.</param>
readonly record struct SizeChange(long Bytes, bool IsMore)
{
    /// <param name="present">What it is added to.</param>
    public long From(long present) => IsMore ? present + Bytes : Bytes;
}
