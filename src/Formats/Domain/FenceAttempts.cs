using System.Globalization;

namespace OvirtSpm.Formats.Domain;

/// <summary>R39: unsuccessful attempts to fence a host, as the volume group tag <c>SPM_FENCE_TRIED=host_generation_count</c>.</summary>
public readonly record struct FenceAttempts(int Host, ulong Generation, int Count)
{
    /// <summary>At this count, only an operator can fence that generation of the host.</summary>
    public const int Limit = 3;

    private const string Prefix = "SPM_FENCE_TRIED=";

    public string Tag => FormattableString.Invariant($"{Prefix}{Host}_{Generation}_{Count}");

    public static bool Is(string tag) => tag.StartsWith(Prefix, StringComparison.Ordinal);

    public static IEnumerable<FenceAttempts> In(IEnumerable<string> tags)
    {
        foreach (var tag in tags.Where(Is))
        {
            if (tag[Prefix.Length..].Split('_') is [var first, var second, var third]
                && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var host)
                && ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var generation)
                && int.TryParse(third, NumberStyles.None, CultureInfo.InvariantCulture, out var count))
            {
                yield return new(host, generation, count);
            }
        }
    }
}
