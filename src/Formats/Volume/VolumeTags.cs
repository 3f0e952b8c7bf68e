using System.Collections.Immutable;
using System.Globalization;

namespace OvirtSpm.Formats.Volume;

/// <summary>Whether a volume is marked for removal.</summary>
public enum RemovalMark
{
    None,

    /// <summary>The volume is to be removed. Its extents may be freed once no host's activation map lists it (R10).</summary>
    Remove,

    /// <summary>The volume is to be overwritten with zeros, then removed.</summary>
    ZeroThenRemove,
}

/// <summary>The parsed tags of a volume's LV.</summary>
/// <remarks>
/// <code>
/// IU_&lt;image&gt;                   the disk that the volume belongs to
/// IU__remove_me_&lt;image&gt;        the same, while the volume is being removed
/// IU__remove_me_ZERO_&lt;image&gt;   the same, while it is being wiped and removed
/// PU_&lt;volume&gt;                  the parent; all zeros for none
/// MD_&lt;n&gt;                       the slot
/// OVIRT_VOL_INITIALIZING             creation has not finished
/// SPM_MOVED_FROM_&lt;domain&gt;      ours: a complete copy, unusable until the original is deleted from that domain
/// SPM_PART_OF_&lt;volume&gt;         ours: that volume is half merged into this one, which is consistent only when read through it
/// </code>
/// </remarks>
/// <param name="Image">Null when there is no IU_ tag.</param>
/// <param name="Parent">Null if there is no PU_ tag; <see cref="Guid.Empty"/> means "no parent".</param>
/// <param name="Slot">Null when there is no MD_ tag.</param>
/// <param name="Initializing">Creation has not finished.</param>
/// <param name="Removal">Removal has begun.</param>
/// <param name="Others">All other tags, in their original order.</param>
public sealed record VolumeTags(
    Guid? Image, Guid? Parent, int? Slot, bool Initializing, RemovalMark Removal, EquatableList<string> Others)
{
    public const string InitializingTag = "OVIRT_VOL_INITIALIZING";
    public const string ImagePrefix = "IU_";
    public const string ParentPrefix = "PU_";
    public const string SlotPrefix = "MD_";
    public const string RemovePrefix = "IU__remove_me_";
    public const string ZeroPrefix = "IU__remove_me_ZERO_";
    public const string MovedPrefix = "SPM_MOVED_FROM_";
    public const string PartPrefix = "SPM_PART_OF_";

    /// <summary>The domain that the volume is being moved from; null if no move is pending.</summary>
    public Guid? MovedFrom { get; init; }

    /// <summary>The volume that was partly merged into this one, if any.</summary>
    public Guid? PartOf { get; init; }

    /// <summary>The tags of an LV whose creation has just started.</summary>
    public static readonly VolumeTags Created =
        new(Image: null, Parent: null, Slot: null, Initializing: true, RemovalMark.None, Others: []);

    /// <summary>R43: the tag of the temporary volume to which the SPM of an epoch is copying extents of a volume.</summary>
    public static string CopyOf(Guid volume, ulong epoch) => string.Create(CultureInfo.InvariantCulture, $"SPM_COPY_OF_{volume}_{epoch}");

    public static VolumeTags Finished(Guid image, Guid parent, int slot) => new(image, parent, slot, Initializing: false, RemovalMark.None, []);

    /// <summary>The same volume marked for removal; null when it has no image tag to carry the mark.</summary>
    public VolumeTags? Marked(RemovalMark removal) => Image is null ? null : this with { Removal = removal };

    /// <summary>Whether all required tags are present, and no creation, removal or move is pending.</summary>
    public bool IsUsable => Image is not null && Parent is not null && Slot is not null && !Initializing && Removal == RemovalMark.None && MovedFrom is null;

    /// <returns>The tags in oVirt's format, with <see cref="Others"/> last.</returns>
    public ImmutableArray<string> ToTags()
    {
        var tags = ImmutableArray.CreateBuilder<string>();
        if (Initializing)
        {
            tags.Add(InitializingTag);
        }

        if (Slot is { } slot)
        {
            tags.Add(SlotPrefix + slot.ToString(CultureInfo.InvariantCulture));
        }

        if (Parent is { } parent)
        {
            tags.Add(ParentPrefix + parent);
        }

        if (Image is { } image)
        {
            var prefix = Removal switch
            {
                RemovalMark.None => ImagePrefix,
                RemovalMark.Remove => RemovePrefix,
                _ => ZeroPrefix,
            };
            tags.Add(prefix + image);
        }

        if (MovedFrom is { } domain)
        {
            tags.Add(MovedPrefix + domain);
        }

        if (PartOf is { } volume)
        {
            tags.Add(PartPrefix + volume);
        }

        tags.AddRange(Others);
        return tags.ToImmutable();
    }

    /// <summary>Reads the tags of one LV.</summary>
    /// <param name="tags">All tags of the LV.</param>
    /// <param name="wrong">
    /// Recognized tags that are malformed or contradict an earlier one. If there are any, the volume may be inspected but not used.
    /// </param>
    public static VolumeTags Parse(IEnumerable<string> tags, out ImmutableArray<string> wrong)
    {
        Guid? image = null, parent = null, movedFrom = null, partOf = null;
        int? slot = null;
        var initializing = false;
        var removal = RemovalMark.None;
        var others = ImmutableArray.CreateBuilder<string>();
        var bad = ImmutableArray.CreateBuilder<string>();
        foreach (var tag in tags)
        {
            // Test the longest prefix first, because the removal marks also start with IU_.
            var fits = true;
            if (tag == InitializingTag)
            {
                initializing = true;
            }
            else if (tag.StartsWith(ZeroPrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, ZeroPrefix, ref image);
                removal = RemovalMark.ZeroThenRemove;
            }
            else if (tag.StartsWith(RemovePrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, RemovePrefix, ref image);
                removal = removal == RemovalMark.None ? RemovalMark.Remove : removal;
            }
            else if (tag.StartsWith(ImagePrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, ImagePrefix, ref image);
            }
            else if (tag.StartsWith(ParentPrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, ParentPrefix, ref parent);
            }
            else if (tag.StartsWith(SlotPrefix, StringComparison.Ordinal))
            {
                fits = TrySlot(tag, ref slot);
            }
            else if (tag.StartsWith(MovedPrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, MovedPrefix, ref movedFrom);
            }
            else if (tag.StartsWith(PartPrefix, StringComparison.Ordinal))
            {
                fits = TryUuid(tag, PartPrefix, ref partOf);
            }
            else
            {
                others.Add(tag);
            }

            if (!fits)
            {
                bad.Add(tag);
            }
        }

        wrong = bad.ToImmutable();
        return new VolumeTags(image, parent, slot, initializing, removal, new(others.ToImmutable())) { MovedFrom = movedFrom, PartOf = partOf };
    }

    private static bool TryUuid(string tag, string prefix, ref Guid? uuid)
    {
        if (!Guid.TryParseExact(tag.AsSpan(prefix.Length), "D", out var parsed) || (uuid ?? parsed) != parsed)
        {
            return false;
        }

        uuid = parsed;
        return true;
    }

    private static bool TrySlot(string tag, ref int? slot)
    {
        if (!int.TryParse(tag.AsSpan(SlotPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var parsed)
            || !SlotGeometry.IsSlot(parsed)
            || (slot ?? parsed) != parsed)
        {
            return false;
        }

        slot = parsed;
        return true;
    }
}
