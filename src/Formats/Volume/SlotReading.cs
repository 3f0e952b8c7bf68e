using OvirtSpm.Formats.Domain;

namespace OvirtSpm.Formats.Volume;

/// <summary>Whether a slot's text matches its <see cref="SlotRecord"/>.</summary>
public enum SlotAgreement
{
    /// <summary>There is no record, as in a slot that only oVirt has written.</summary>
    NoRecord,

    /// <summary>The text matches the record's checksum.</summary>
    Agrees,

    /// <summary>The text matches the previous checksum: an update wrote the record but not the text.</summary>
    AgreesWithPrevious,

    /// <summary>The text matches neither checksum: oVirt rewrote it, or it is corrupt.</summary>
    TextChangedElsewhere,

    /// <summary>The record belongs to another slot, so a write was misdirected.</summary>
    OtherSlot,

    /// <summary>The record belongs to another domain.</summary>
    OtherDomain,

    /// <summary>The record is invalid.</summary>
    DamagedRecord,
}

/// <summary>A parsed slot: its text, and whether our record confirms it.</summary>
/// <param name="Number">The slot that was read.</param>
/// <param name="Slot">Null unless <paramref name="Error"/> is None.</param>
/// <param name="Error">Why the text is invalid.</param>
/// <param name="Key">The key the error is about.</param>
/// <param name="Agreement">How the text compares with our record.</param>
/// <param name="Record">Our record; null when there is none or it is damaged.</param>
/// <param name="RecordError">Why our record is missing or invalid.</param>
public sealed record SlotReading(
    int Number, VolumeSlot? Slot, SlotError Error, string Key, SlotAgreement Agreement, SlotRecord? Record, RecordError RecordError)
{
    /// <param name="number">Which slot the bytes were read from.</param>
    /// <param name="bytes">The bytes from the start of the slot: at least 512 for the text, or 1024 to include the record.</param>
    /// <param name="domain">The domain that was read.</param>
    /// <param name="version">The domain's version: in version 4 another slot follows the text, not a record.</param>
    public static SlotReading Read(int number, ReadOnlySpan<byte> bytes, Guid domain, int version = DomainLimits.Version)
    {
        var error = SlotText.TryParse(bytes, out var slot, out var key, version);
        if (version != DomainLimits.Version || bytes.Length < SlotRecord.OffsetBytes + SlotRecord.SizeBytes)
        {
            return new(number, slot, error, key, SlotAgreement.NoRecord, null, RecordError.WrongLength);
        }

        var recordError = SlotRecord.TryParse(bytes[SlotRecord.OffsetBytes..], out var record);
        var agreement = recordError switch
        {
            RecordError.Empty => SlotAgreement.NoRecord,
            RecordError.None => Compare(record!, number, domain, bytes[..SlotGeometry.TextBytes]),
            _ => SlotAgreement.DamagedRecord,
        };
        return new(number, slot, error, key, agreement, record, recordError);
    }

    private static SlotAgreement Compare(SlotRecord record, int number, Guid domain, ReadOnlySpan<byte> text)
    {
        if (record.Domain != domain)
        {
            return SlotAgreement.OtherDomain;
        }

        if (record.Slot != number)
        {
            return SlotAgreement.OtherSlot;
        }

        var checksum = Crc32C.Of(text);
        return checksum == record.TextChecksum ? SlotAgreement.Agrees
            : checksum == record.PreviousTextChecksum ? SlotAgreement.AgreesWithPrevious
            : SlotAgreement.TextChangedElsewhere;
    }
}
