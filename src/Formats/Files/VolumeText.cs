using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Files;

/// <summary>The metadata file <c>VOLUME.meta</c> of a file volume: the text of a slot, without the padding.</summary>
/// <remarks>
/// ovirt-spm adds these keys:
/// <code>
/// SPM_MOVED_FROM=DOMAIN    the copy is complete, but must not be used until the original is deleted from that domain
/// SPM_PART_OF=VOLUME       a merge of that volume into this one stopped halfway
/// </code>
/// oVirt ignores unknown keys, and drops them when it rewrites the file. Source: VDSM's file volumes, version 5.
/// </remarks>
public static class VolumeText
{
    public const string Suffix = ".meta";

    private const string MovedKey = "SPM_MOVED_FROM", PartKey = "SPM_PART_OF";

    public static SlotError TryWrite(VolumeSlot slot, out byte[] text)
    {
        var padded = new byte[SlotGeometry.TextBytes];
        var error = slot.Write(padded);
        text = error == SlotError.None ? padded[..(padded.AsSpan().LastIndexOfAnyExcept((byte)0) + 1)] : [];
        return error;
    }

    public static SlotError TryParse(ReadOnlySpan<byte> text, out VolumeSlot? slot, out string key)
    {
        slot = null;
        key = "";
        if (text.Length > SlotGeometry.TextBytes && text[SlotGeometry.TextBytes..].ContainsAnyExcept((byte)0))
        {
            return SlotError.TextTooLong;
        }

        var padded = new byte[SlotGeometry.TextBytes];
        text[..Math.Min(text.Length, padded.Length)].CopyTo(padded);
        return VolumeSlot.TryParse(padded, out slot, out key);
    }

    /// <summary>The domain that the volume is being moved from; null if no move is pending.</summary>
    public static Guid? MovedFrom(VolumeSlot slot) => Read(slot, MovedKey);

    /// <summary>The volume that was partly merged into this one.</summary>
    public static Guid? PartOf(VolumeSlot slot) => Read(slot, PartKey);

    public static VolumeSlot WithMovedFrom(this VolumeSlot slot, Guid? domain) => slot.WithOther(MovedKey, domain?.ToString());

    public static VolumeSlot WithPartOf(this VolumeSlot slot, Guid? volume) => slot.WithOther(PartKey, volume?.ToString());

    private static Guid? Read(VolumeSlot slot, string key) => Guid.TryParseExact(slot.Other(key), "D", out var uuid) ? uuid : null;
}
