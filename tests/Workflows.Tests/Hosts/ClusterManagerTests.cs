using System.Xml.Linq;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.Workflows.Tests.Hosts;

public sealed class ClusterManagerTests
{
    const string Recipe = """
        <configuration>
          <crm_config><cluster_property_set><nvpair name="stonith-action" value="off"/></cluster_property_set></crm_config>
          <nodes><node uname="hosta"/></nodes>
          <resources><group><primitive id="db" type="VirtualDomain"/></group></resources>
          <rsc_defaults><meta_attributes><nvpair name="failure-timeout" value="5s"/></meta_attributes></rsc_defaults>
        </configuration>
        """;

    [Theory]
    [InlineData("\"off\"", "\"reboot\"", "stonith-action")]
    [InlineData("5s", "0s", "crm_resource -r db")]
    [InlineData("<group>", "<group><meta_attributes><nvpair name='failure-timeout' value='0'/></meta_attributes>", "crm_resource -r db")]
    [InlineData("hosta", "hosta.example.org", "the same name")]
    public void The_doctor_names_each_departure_from_the_recipe(string part, string replacement, string advice)
    {
        Assert.True(Assert.Single(ClusterManager.Check(XElement.Parse(Recipe), ["hosta"], lacksAgent: false)).Ok);
        var finding = Assert.Single(ClusterManager.Check(XElement.Parse(Recipe.Replace(part, replacement)), ["hosta"], lacksAgent: false));
        Assert.False(finding.Ok);
        Assert.Contains(advice, $"{finding}");
    }
}
