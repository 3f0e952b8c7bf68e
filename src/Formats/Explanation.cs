using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats;

/// <summary>Explains parse errors and their remedies. The caller adds the sector, slot or tag concerned.</summary>
public static class Explanation
{
    public static string Of(RecordError error) => error switch
    {
        RecordError.None => "",
        RecordError.WrongLength => "the read returned less than one record",
        RecordError.Empty => "it is all zero: never written, or wiped",
        RecordError.WrongMagic => "it contains unrecognized data",
        RecordError.WrongChecksum => "its checksum does not match: it is damaged, or a crash interrupted its write",
        RecordError.UnknownVersion => "a newer version of this program wrote it; upgrade this host",
        RecordError.UnknownFeature => "it requires a feature that this version does not support; upgrade this host",
        RecordError.OtherPool => "it belongs to another pool: check that this is the right LUN and not a copy of one",
        RecordError.OtherPlace => "it belongs at another location in this pool: the storage misdirected a write; check the storage",
        RecordError.OtherSectorSize =>
            "it was written for a different sector size than this device has: the LUN was copied from a different kind of disk",
        RecordError.BadField => "its checksum matches but a value is invalid: the program that wrote it has a bug",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, "no such reason"),
    };

    public static string Of(SlotError error, string key) => error switch
    {
        SlotError.None => "",
        SlotError.WrongLength => "fewer than 512 bytes were read",
        SlotError.Empty => "it is all zero: never written, or wiped",
        SlotError.Cleared => "it is marked as belonging to a deleted volume",
        SlotError.NoEnd => "it has no EOF line: it was partially written, or contains unrecognized data",
        SlotError.NotText => "it is not text",
        SlotError.MissingKey => $"the key {key} is missing",
        SlotError.DuplicateKey => $"the key {key} appears twice with different values",
        SlotError.BadValue => key.Length > 0 ? $"the value of {key} is invalid" : "a value is invalid",
        SlotError.TextTooLong => $"its metadata does not fit in {SlotGeometry.TextBytes} bytes; shorten the description",
        SlotError.BadDescription =>
            $"the description has more than {VolumeSlot.MaximumDescriptionCharacters} characters, a line break, or leading or trailing " +
            "blanks; change it",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, "no such reason"),
    };

    public static string Of(DomainError error, string where) => error switch
    {
        DomainError.None => "",
        DomainError.NoMetadata => "it has no MDT_ tags: it is not a storage domain, or its creation did not get that far",
        DomainError.BadTag => $"the tag '{where}' cannot be decoded",
        DomainError.DuplicateKey => $"the key {where} appears twice with different values; "
            + "remove the wrong one with vgchange --deltag while no node runs",
        DomainError.MissingKey => $"the key {where} is missing",
        DomainError.BadValue => $"the value of {where} is invalid",
        DomainError.WrongChecksum => "the checksum of its tags does not match: a tag was changed manually or lost; restore it",
        DomainError.WrongVersion =>
            $"it is not version {DomainLimits.Version} or {DomainLimits.OldestReadVersion}, the only versions that this program can " +
            "read; upgrade it with oVirt first",
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, "no such reason"),
    };
}
