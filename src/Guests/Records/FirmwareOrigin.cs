namespace OvirtSpm.Guests.Records;

/// <summary>What an NVRAM or a TPM was created from. A value is null if the definition leaves it to libvirt.</summary>
sealed record FirmwareOrigin(string? Template = null, string? Format = null, string? Version = null)
{
    public static FirmwareOrigin Of(DomainXml domain, string part)
    {
        if (part == FirmwareState.Tpm)
        {
            return new(Version: (string?)PortableXml.EmulatedTpms(domain.Root).FirstOrDefault()?.Attribute("version"));
        }
        var template = (string?)domain.Root.Element("os")?.Element("nvram")?.Attribute("template");
        return new(template, FirmwareFiles.FormatOf(domain) ?? (template is null ? null : "raw"));
    }

    /// <returns>The origin of a record's NVRAM or TPM, which may be empty; null if the record never had that part.</returns>
    public static FirmwareOrigin? Of(GuestRecord record, string part)
    {
        if (record.Origin?.GetValueOrDefault(part) is { } stored)
        {
            return stored;
        }
        return record.Firmware.Keys.Any(name => FirmwareState.IsOf(name, part)) ? Of(DomainXml.Parse(record.Xml), part) : null;
    }

    public bool ConflictsWith(FirmwareOrigin? other) =>
        Differ(Template, other?.Template) || Differ(Format, other?.Format) || Differ(Version, other?.Version);

    /// <summary>Takes the unknown values from another origin.</summary>
    public FirmwareOrigin With(FirmwareOrigin? other) =>
        new(Template ?? other?.Template, Format ?? other?.Format, Version ?? other?.Version);

    static bool Differ(string? one, string? other) => one is not null && other is not null && one != other;
}
