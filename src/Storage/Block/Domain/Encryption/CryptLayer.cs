namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>A dm-crypt device on one host, compared with the LUN below it.</summary>
/// <param name="Name">The device's name in <c>/dev/mapper</c>.</param>
/// <param name="Format">cryptsetup's name of the format, such as LUKS2.</param>
/// <param name="Lun">The path of the device that holds the encrypted data.</param>
sealed record CryptLayer(string Name, string Format, string Lun)
{
    /// <summary>The UUID of the LUKS header with which the device was opened; null if the format is not LUKS.</summary>
    public Guid? Uuid { get; init; }

    /// <summary>Null if the header is in order, or the LUN does not answer.</summary>
    public HeaderFault? Fault { get; init; }

    public int SectorBytes { get; init; }

    public int LunSectorBytes { get; init; }

    public long SizeBytes { get; init; }

    public long LunSizeBytes { get; init; }

    /// <summary>The LUN supports discards, but this layer does not pass them on.</summary>
    public bool DropsDiscards { get; init; }

    /// <summary>The LUN's multipath device, if this layer was opened on a single path instead.</summary>
    public string? BypassedMap { get; init; }

    public bool HasIntegrity { get; init; }

    public bool IsReencrypting { get; init; }

    /// <summary>Where the encrypted data starts on the LUN; null if that is unknown.</summary>
    public long? DataOffsetBytes { get; init; }

    /// <summary>The space on the LUN beyond the end of this device; 0 if that is unknown.</summary>
    public long UnusedBytes => LunSizeBytes - DataOffsetBytes - SizeBytes ?? 0;

    /// <summary>The LUN has grown by enough for another extent, but this device has not.</summary>
    public bool NeedsResize => UnusedBytes >= DomainLimits.ExtentBytes;

    public string ResizeAdvice => $"the LUN below it has grown by {SizeText.Format(UnusedBytes)}. "
        + $"Run 'cryptsetup resize --key-file KEY {Shell.Word(Name)}' on every host, and then 'spm domain resize-device'";

    /// <param name="header">What the LUN has returned; null if it has no header.</param>
    /// <param name="hadHeader">This device's header has been seen on the LUN, so it is not detached.</param>
    public CryptLayer With(LuksHeader? header, bool hadHeader = false) => this with
    {
        Fault = FaultOf(header, hadHeader),
        IsReencrypting = IsReencrypting || header is { IsReencrypting: true },
        // dm-integrity stores its checksums among the data.
        DataOffsetBytes = HasIntegrity ? null : header?.DataOffsetBytes,
    };

    HeaderFault? FaultOf(LuksHeader? header, bool hadHeader)
    {
        // A device that covers its whole LUN has a detached header.
        var spareBytes = LunSizeBytes - SizeBytes;
        if (Uuid is null || spareBytes <= 0)
        {
            return null;
        }
        if (header is not null)
        {
            return header.Uuid is { } found && found != Uuid ? HeaderFault.Replaced : null;
        }
        if (hadHeader)
        {
            return HeaderFault.Lost;
        }
        // More spare space than a header needs can also mean that the LUN has grown.
        return spareBytes < DomainLimits.ExtentBytes ? HeaderFault.Absent : null;
    }
}
