using System.Text;
using System.Xml;
using System.Xml.Linq;

namespace OvirtSpm.Formats.Foreign;

/// <summary>Reads an untrusted OVF descriptor. Names are matched without their namespaces, which differ between producers.</summary>
public static class OvfText
{
    private const int LongestBytes = 32 << 20, MaxDepth = 64, MaxNodes = 500_000;

    /// <param name="descriptor">A seekable stream.</param>
    /// <exception cref="InvalidDataException">The descriptor is too large, or is not XML without a DTD.</exception>
    public static XElement Load(Stream descriptor)
    {
        if (descriptor.Length > LongestBytes)
        {
            throw new InvalidDataException($"its descriptor is larger than {LongestBytes >> 20} MiB");
        }
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        try
        {
            // Deep nesting would take quadratic time to load, and overflow the stack when its text is read.
            using var scan = Open(descriptor);
            for (var nodes = 0; scan.Read(); nodes += 1 + scan.AttributeCount)
            {
                if (scan.Depth > MaxDepth || nodes > MaxNodes)
                {
                    throw new InvalidDataException("its descriptor has too many elements, or nests them too deeply");
                }
            }
            using var reader = Open(descriptor);
            return XElement.Load(reader);
        }
        catch (Exception invalid) when (invalid is XmlException or ArgumentException)
        {
            // The parser's message could quote part of a password.
            throw new InvalidDataException("its descriptor is not well-formed XML, is not in the encoding that it declares, or has a DTD"
                + (invalid is XmlException { LineNumber: > 0 } at ? $" (line {at.LineNumber}, column {at.LinePosition})" : ""), invalid);
        }
    }

    public static IEnumerable<XElement> Children(this XElement? parent, string name) =>
        parent?.Elements().Where(child => child.Name.LocalName == name) ?? [];

    /// <summary>The first non-empty attribute or child element of that name; empty if there is none.</summary>
    public static string Field(this XElement? element, string name) =>
        (element?.Attributes() ?? []).Where(one => one.Name.LocalName == name).Select(one => one.Value)
            .Concat(element.Children(name).Select(child => child.Value)).Select(text => text.Trim()).FirstOrDefault(text => text != "", "");

    public static bool? Flag(this XElement? element, string name) => bool.TryParse(element.Field(name), out var flag) ? flag : null;

    public static int? Number(this XElement? element, string name) => int.TryParse(element.Field(name), out var number) ? number : null;

    private static XmlReader Open(Stream descriptor)
    {
        descriptor.Position = 0;
        return XmlReader.Create(descriptor, new() { DtdProcessing = DtdProcessing.Prohibit });
    }
}
