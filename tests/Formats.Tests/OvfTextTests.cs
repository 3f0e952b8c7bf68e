using System.Text;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Formats.Tests;

public sealed class OvfTextTests
{
    [Theory]
    [InlineData("utf-8", "UTF-8")]
    [InlineData("utf-16", "UTF-16")]
    [InlineData("utf-16", null)]
    [InlineData("iso-8859-1", "ISO-8859-1")]
    [InlineData("iso-8859-1", "windows-1252")]
    public void A_descriptor_is_read_in_its_own_encoding(string actual, string? declared) =>
        Assert.Equal("Müller", OvfText.Load(Descriptor(actual, declared)).Field("Name"));

    [Theory]
    [InlineData("utf-16", "UTF-8")]
    [InlineData("utf-8", "UTF-16")]
    [InlineData("iso-8859-1", "UTF-8")]
    public void A_wrong_declaration_is_named_as_a_cause(string actual, string declared) => Assert.Contains(
        "the encoding that it declares", Assert.Throws<InvalidDataException>(() => OvfText.Load(Descriptor(actual, declared))).Message);

    static MemoryStream Descriptor(string actual, string? declared)
    {
        var encoding = Encoding.GetEncoding(actual);
        var declaration = declared is null ? "" : $"<?xml version='1.0' encoding='{declared}'?>\r\n";
        return new([.. encoding.GetPreamble(), .. encoding.GetBytes($"{declaration}<Envelope>\r\n<Name>Müller</Name>\r\n</Envelope>")]);
    }
}
