using System.Globalization;
using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Domain;

/// <summary>R40: a boot of a host that is known to have ended, as the volume group tag <c>SPM_FENCED=host_bootid</c>.</summary>
/// <remarks>A boot never resumes, so the tag stays true however late it is committed or read.</remarks>
public readonly record struct FencedBoot(int Host, Guid Boot)
{
    private const string Prefix = "SPM_FENCED=";

    public string Tag => FormattableString.Invariant($"{Prefix}{Host}_{Boot:N}");

    public static bool Is(string tag) => tag.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Whether the boot that wrote a host record was fenced.</summary>
    public static bool Covers(IEnumerable<string> tags, HostRecord? record) =>
        record is not null && tags.Contains(new FencedBoot(record.Host, record.BootId).Tag);

    public static IEnumerable<FencedBoot> In(IEnumerable<string> tags)
    {
        foreach (var tag in tags.Where(Is))
        {
            if (tag[Prefix.Length..].Split('_') is [var id, var uuid] && Guid.TryParseExact(uuid, "N", out var boot)
                && int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var host)
                && host is >= 1 and <= DomainLimits.MaximumHostId)
            {
                yield return new(host, boot);
            }
        }
    }
}
