using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Files;

/// <summary>What a domain on files says of a volume, in the file <c>VOLUME.meta</c>: the text of a slot without what pads it.</summary>
/// <remarks><code>
/// SPM_MOVED_FROM=DOMAIN    ours: whole, and not to be used before it is gone from that domain
/// SPM_PART_OF=VOLUME       ours: a merge of that volume into this one stopped half-way
/// </code>oVirt passes over keys that it does not know, and writes them no more when it changes the text. Source: VDSM's file volumes, version 5.</remarks>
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

    /// <summary>The domain that the volume is being moved from; null when it is at home here.</summary>
    public static Guid? MovedFrom(VolumeSlot slot) => Read(slot, MovedKey);

    /// <summary>The volume that was written into this one in part.</summary>
    public static Guid? PartOf(VolumeSlot slot) => Read(slot, PartKey);

    public static VolumeSlot WithMovedFrom(this VolumeSlot slot, Guid? domain) => slot.WithOther(MovedKey, domain?.ToString());

    public static VolumeSlot WithPartOf(this VolumeSlot slot, Guid? volume) => slot.WithOther(PartKey, volume?.ToString());

    private static Guid? Read(VolumeSlot slot, string key) => Guid.TryParseExact(slot.Other(key), "D", out var uuid) ? uuid : null;
}
