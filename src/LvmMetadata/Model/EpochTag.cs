using System.Collections.Immutable;
using System.Globalization;

namespace OvirtSpm.LvmMetadata.Model;

/// <summary>The tag that carries the writer's epoch.</summary>
internal static class EpochTag
{
    public static string For(ulong epoch) => VolumeGroup.EpochTagPrefix + epoch.ToString(CultureInfo.InvariantCulture);

    public static bool Is(string tag) => tag.StartsWith(VolumeGroup.EpochTagPrefix, StringComparison.Ordinal);

    /// <returns>The highest epoch in the tags; null if there is none.</returns>
    /// <param name="problem">Set if an epoch tag is malformed, in which case the group must not be written.</param>
    public static ulong? Read(ImmutableArray<string> tags, out string? problem)
    {
        ulong? epoch = null;
        problem = null;
        foreach (var tag in tags)
        {
            if (!Is(tag))
            {
                continue;
            }
            // An epoch must be below 2^63, because lvm2 parses the tripwire key as a signed number.
            if (!ulong.TryParse(tag.AsSpan(VolumeGroup.EpochTagPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var value)
                || value > long.MaxValue)
            {
                problem = $"the tag '{GroupRules.Short(tag)}' is not a valid epoch, so it is unknown which host wrote last; "
                    + "correct the tag with vgchange --deltag while no node runs";
                continue;
            }
            epoch = epoch is { } other && other > value ? other : value;
        }
        return epoch;
    }
}
