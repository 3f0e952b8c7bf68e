using System.Collections.Immutable;
using System.Globalization;
using OvirtSpm.Formats.Sizes;

namespace OvirtSpm.Formats.Volume;

/// <summary>The result of resolving a user-supplied volume name.</summary>
public abstract record VolumeResolution
{
    private VolumeResolution()
    {
    }

    public sealed record Found(VolumeInfo Volume) : VolumeResolution;

    /// <param name="Text">The error message for the user.</param>
    public sealed record Unknown(string Text) : VolumeResolution;

    /// <param name="Volumes">All volumes that match.</param>
    /// <param name="Text">The error message for the user, which lists the matches.</param>
    public sealed record Ambiguous(ImmutableArray<VolumeInfo> Volumes, string Text) : VolumeResolution;
}

/// <summary>Finds a volume by its UUID, a unique UUID prefix, or its disk's alias or id.</summary>
public static class VolumeReference
{
    /// <summary>Shorter prefixes are rejected, because what they match would change too easily as volumes are created.</summary>
    public const int ShortestPrefix = 4;

    /// <summary>A shorter prefix may be a mistyped or missing alias, such as <c>db01</c>.</summary>
    public const int SafePrefix = 8;

    private const int ShownAtMost = 10;

    /// <remarks>
    /// A whole UUID or a disk's id comes first, then an exact alias, then a prefix of a UUID. If two volumes match equally well, the
    /// answer is the list, never a guess: the command that follows may be <c>delete</c>.
    /// </remarks>
    public static VolumeResolution Resolve(string reference, IEnumerable<VolumeInfo> volumes)
    {
        reference = reference.Trim();
        var all = volumes.ToImmutableArray();
        if (reference.Length == 0)
        {
            return new VolumeResolution.Unknown("no volume was specified; give its uuid, a uuid prefix, or its alias");
        }

        if (Guid.TryParseExact(reference, "D", out var uuid) && all.FirstOrDefault(volume => volume.Uuid == uuid) is { } exact)
        {
            return new VolumeResolution.Found(exact);
        }

        var named = all.Where(volume => volume.Alias == reference).ToImmutableArray();
        // Programs address a disk by its id, which must not lead to another disk that was given that id as its name.
        if (!named.IsEmpty && uuid != Guid.Empty && DiskMap.Of(all).FindDisk(uuid) is { } owner)
        {
            return new VolumeResolution.Found(owner);
        }
        var candidates = !named.IsEmpty ? named
            : [.. uuid != Guid.Empty ? DisksOf(uuid, DiskMap.Of(all)) : all.Where(volume => IsPrefix(reference, volume))];
        return candidates switch
        {
            [var only] => new VolumeResolution.Found(only),
            [var one, var other] when (Heir(one, other) ?? Heir(other, one)) is { } heir && one.Alias == reference && other.Alias == reference => new VolumeResolution.Found(heir),
            [] => new VolumeResolution.Unknown(
                $"no volume has the uuid or alias '{Shown(reference)}', or a uuid that begins with it (at least {ShortestPrefix} characters); 'spm volume list' shows all volumes"),
            _ => new VolumeResolution.Ambiguous(candidates,
                $"'{Shown(reference)}' matches {candidates.Length} volumes; specify one by its uuid: {List(candidates)}"),
        };
    }

    /// <remarks>The UUID of an image without an owner matches all of its tops, so that the answer lists them.</remarks>
    private static IEnumerable<VolumeInfo> DisksOf(Guid id, DiskMap disks)
    {
        if (disks.FindDisk(id) is { } top)
        {
            return [top];
        }
        return disks.TopsIn(id) is { Count: > 1 } several ? several : [];
    }

    /// <summary>Moving an alias between layers takes two writes, and both layers have it in between. The marked child then wins.</summary>
    private static VolumeInfo? Heir(VolumeInfo child, VolumeInfo parent) => child.Parent == parent.Uuid && child.Mark is not null ? child : null;

    private static bool IsPrefix(string reference, VolumeInfo volume) =>
        reference.Length >= ShortestPrefix && volume.Uuid != Guid.Empty && volume.Name.StartsWith(reference, StringComparison.OrdinalIgnoreCase);

    private static string List(ImmutableArray<VolumeInfo> volumes) =>
        string.Join(", ", volumes.Take(ShownAtMost).Select(Describe))
        + (volumes.Length > ShownAtMost ? $" and {volumes.Length - ShownAtMost} more" : "");

    /// <summary>
    /// Describes a volume by alias, size and creation time, since a UUID alone does not help a user choose between matches.
    /// </summary>
    private static string Describe(VolumeInfo volume) => volume.Slot is not { } slot ? volume.Name
        : $"{volume.Name} ({(volume.Alias is { } alias ? $"'{alias}', " : "")}"
            + $"{SizeText.Format(slot.CapacityBytes)}{CreatedText(slot.CreatedUnixSeconds)})";

    private static string CreatedText(long unixSeconds) => unixSeconds > 0 && unixSeconds < DateTimeOffset.MaxValue.ToUnixTimeSeconds()
        ? string.Create(CultureInfo.InvariantCulture, $", created {DateTimeOffset.FromUnixTimeSeconds(unixSeconds):yyyy-MM-dd HH:mm} UTC") : "";

    private static string Shown(string reference) => reference.Length <= 80 ? reference : reference[..80] + "…";
}
