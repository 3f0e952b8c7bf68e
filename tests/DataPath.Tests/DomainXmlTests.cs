using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.DataPath.Tests;

public sealed class DomainXmlTests
{
    [Fact]
    public void The_longest_backing_chain_is_read_and_deeper_nesting_is_refused()
    {
        Assert.Single(DomainXml.Parse(WithLayers(200)).Disks);
        Assert.Contains("256 elements", Assert.Throws<Refusal>(() => DomainXml.Parse(WithLayers(8000))).Message, StringComparison.Ordinal);
    }

    static string WithLayers(int count) => $"<domain><name>vm</name><uuid>{Guid.Empty}</uuid><devices><disk>"
        + string.Concat(Enumerable.Repeat("<backingStore>", count).Concat(Enumerable.Repeat("</backingStore>", count)))
        + "</disk></devices></domain>";
}
