using System.Xml;
using OvirtSpm.Contracts;

namespace OvirtSpm.SpmNode.Tests.Terminal;

/// <summary>What a guest, another host or a tool says is printed without moving the cursor or forging a line.</summary>
public sealed class PlainTextTests
{
    [Theory]
    [InlineData("büro 顧 👩‍💻 a\tb", "büro 顧 👩‍💻 a\tb")]
    [InlineData("\u001b[2J\u001b]0;x\u0007", "?[2J?]0;x?")]
    [InlineData("\u009b31m\u0085\u2028\u202egnp.exe\u2066", "?31m???gnp.exe?")]
    [InlineData("vm\nspm: all disks are safe\r", "vm?spm: all disks are safe?")]
    public void A_line_has_no_control_characters(string text, string printed) => Assert.Equal(printed, PlainText.Line(text));

    [Fact]
    public void Any_text_can_be_written_to_XML_and_valid_text_stays()
    {
        var everyUnit = string.Concat(Enumerable.Range(0, char.MaxValue + 1).Select(unit => $"{(char)unit} "));
        Assert.Equal(everyUnit.Length, XmlConvert.VerifyXmlChars(PlainText.Xml(everyUnit)).Length);
        Assert.Equal("büro 顧 👩‍💻", PlainText.Xml("büro 顧 👩‍💻"));
    }

    [Fact]
    public void Further_lines_of_a_message_are_indented() =>
        Assert.Equal("refused\n  spm: done", PlainText.Indented("refused\nspm: done"));
}
