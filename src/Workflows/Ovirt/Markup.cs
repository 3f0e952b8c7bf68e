using System.Xml.Linq;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>Shorthands for building libvirt's XML. All values are escaped.</summary>
static class Markup
{
    public static XElement Tag(string name, params object?[] content) => new(name, content);

    /// <returns>Null, which adds nothing, for an empty value.</returns>
    public static XAttribute? With(string name, object? value) => value is null or "" ? null : new(name, value);
}
