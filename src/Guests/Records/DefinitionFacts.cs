using System.Runtime.CompilerServices;
using System.Xml.Linq;

namespace OvirtSpm.Guests.Records;

/// <summary>What the questions about all guests need of a record's XML, which is parsed only once for them.</summary>
/// <remarks>The facts depend on nothing but that text, and are kept for as long as it is, so they cannot be out of date.</remarks>
sealed class DefinitionFacts
{
    static readonly ConditionalWeakTable<string, DefinitionFacts> OfTexts = [];

    readonly XElement outline;

    DefinitionFacts(DomainXml definition)
    {
        WritableDisks = [.. PortableXml.WritableReferences(definition).Select(disk => $"{disk.Id}")];
        Memory = GuestMemory.Of(definition);
        Cpus = GuestHardware.CpusOf(definition);
        Macs = GuestHardware.MacsOf(definition);
        IsMarked = RestartMark.IsIn(definition);
        UsesHost = PortabilityCheck.UsesHost(definition);
        outline = definition.Root;
        outline.Elements("devices").Nodes().Where(node => node is not XElement { Name.LocalName: "disk" }).Remove();
    }

    /// <summary>The ids of the writable disks in the pool.</summary>
    public IReadOnlyList<string> WritableDisks { get; }

    public GuestMemory Memory { get; }

    public int Cpus { get; }

    public IReadOnlyList<string> Macs { get; }

    /// <summary>The definition has the <see cref="RestartMark"/>.</summary>
    public bool IsMarked { get; }

    /// <summary>The guest has a device or a directory of its host.</summary>
    public bool UsesHost { get; }

    public static DefinitionFacts Of(GuestRecord record) => OfTexts.GetValue(record.Xml, static xml => new(DomainXml.Parse(xml)));

    /// <summary>Returns a copy of the definition whose only devices are its disks.</summary>
    public DomainXml CopyOutline() => DomainXml.Of(new XElement(outline));
}
