namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>A dm-crypt device on one host, compared with the LUN below it.</summary>
/// <param name="Name">The device's name in <c>/dev/mapper</c>.</param>
/// <param name="Format">cryptsetup's name of the format, such as LUKS2.</param>
/// <param name="Lun">The path of the device that holds the encrypted data.</param>
sealed record CryptLayer(string Name, string Format, string Lun)
{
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

    /// <param name="header">Null if the LUN has none, or it could not be read.</param>
    public CryptLayer With(LuksHeader? header) => this with
    {
        IsReencrypting = IsReencrypting || header is { IsReencrypting: true },
        // dm-integrity stores its checksums among the data.
        DataOffsetBytes = HasIntegrity ? null : header?.DataOffsetBytes,
    };
}
