namespace OvirtSpm.Guests.Records;

/// <summary>The mark of a guest that the SPM restarts. Only the record's counts, and it is not part of the revision.</summary>
/// <remarks>So the mark can be changed on any host, and the definitions that libvirt has on the other hosts stay valid.</remarks>
static class RestartMark
{
    public static bool IsIn(DomainXml domain) => domain.Root.Element("metadata")?.Element(MetadataEntries.Restart) is not null;

    /// <summary>Parses only the records that may have the mark.</summary>
    public static bool IsIn(GuestRecord? record) =>
        record?.Xml.Contains(MetadataEntries.Restart.NamespaceName, StringComparison.Ordinal) == true
        && DefinitionFacts.Of(record).IsMarked;

    public static DomainXml With(DomainXml domain, bool isMarked) => IsIn(domain) == isMarked
        ? domain : PortableXml.Edit(domain, copy => MetadataEntries.Set(copy, MetadataEntries.Restart, isMarked ? "" : null));

    public static GuestRecord With(GuestRecord record, bool isMarked) =>
        IsIn(record) == isMarked ? record : record with { Xml = $"{With(DomainXml.Parse(record.Xml), isMarked).Root}" };
}
