using System.Globalization;

namespace OvirtSpm.Formats.Domain;

/// <summary>A term whose SPM agreed to be deposed.</summary>
public sealed record OpenTerm(ulong Epoch, int Host, ulong Generation);

/// <summary>R35: the locations that a deposed SPM was writing to.</summary>
/// <param name="JournalSequence">The sequence number of the deposed SPM's journal segment.</param>
/// <param name="Texts">The offset and size of the deposed SPM's text in each metadata copy; zeros where the header was unreadable.</param>
public sealed record SparedPlaces(ulong JournalSequence, IReadOnlyList<(long OffsetBytes, long SizeBytes)> Texts);

/// <summary>Volume group tags that inform later SPMs of a term that may not be over.</summary>
/// <remarks>
/// <code>
/// SPM_OPEN=epoch_host_generation
/// SPM_SPARED=sequence_offset_size_offset_size     only in the commits of an interim SPM
/// </code>
/// </remarks>
public sealed record TermTags(OpenTerm? Open, SparedPlaces? Spared)
{
    private const string OpenPrefix = "SPM_OPEN=", SparedPrefix = "SPM_SPARED=";

    public static readonly TermTags None = new(null, null);

    public static bool Is(string tag) =>
        tag.StartsWith(OpenPrefix, StringComparison.Ordinal) || tag.StartsWith(SparedPrefix, StringComparison.Ordinal);

    /// <param name="epoch">
    /// The epoch of the metadata text. An open tag of another epoch is stale, as left by an earlier release, unless an interim SPM passed
    /// it on.
    /// </param>
    public static TermTags Parse(IReadOnlyCollection<string> tags, ulong? epoch)
    {
        var spared = Numbers(tags, SparedPrefix) is [var sequence, .. var texts] && texts.Length % 2 == 0
            ? new SparedPlaces((ulong)sequence, [.. texts.Chunk(2).Select(text => (text[0], text[1]))]) : null;
        return Numbers(tags, OpenPrefix) is [var open, >= 1 and <= DomainLimits.MaximumHostId and var host, var generation]
            && ((ulong)open == epoch || spared is not null)
            ? new(new OpenTerm((ulong)open, (int)host, (ulong)generation), spared) : None;
    }

    public IEnumerable<string> ToTags()
    {
        if (Open is not null)
        {
            yield return FormattableString.Invariant($"{OpenPrefix}{Open.Epoch}_{Open.Host}_{Open.Generation}");
        }
        if (Spared is not null)
        {
            yield return FormattableString.Invariant($"{SparedPrefix}{Spared.JournalSequence}")
                + string.Concat(Spared.Texts.Select(text => FormattableString.Invariant($"_{text.OffsetBytes}_{text.SizeBytes}")));
        }
    }

    private static long[] Numbers(IEnumerable<string> tags, string prefix)
    {
        var parts = tags.FirstOrDefault(tag => tag.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..].Split('_') ?? [];
        long[] numbers =
            [.. parts.Select(part => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var n) ? n : -1)];
        return numbers.Contains(-1) ? [] : numbers;
    }
}
