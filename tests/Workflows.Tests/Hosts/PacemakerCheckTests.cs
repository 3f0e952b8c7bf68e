using System.Xml.Linq;
using OvirtSpm.Workflows.Hosts;

namespace OvirtSpm.Workflows.Tests.Hosts;

/// <summary><c>PacemakerTests</c> runs the doctor on what crmsh makes of the manual's commands.</summary>
public sealed class PacemakerCheckTests
{
    const string Recipe = """
        <configuration>
          <crm_config><cluster_property_set>
            <nvpair name="stonith-action" value="off"/><nvpair name="start-failure-is-fatal" value="false"/>
          </cluster_property_set></crm_config>
          <nodes><node uname="hosta"/></nodes>
          <resources><group><primitive id="db" type="VirtualDomain">
            <meta_attributes><nvpair name="allow-migrate" value="true"/><nvpair name="migration-threshold" value="60"/></meta_attributes>
            <operations><op name="stop" timeout="10m"/><op name="migrate_to" timeout="30m"/></operations>
          </primitive></group></resources>
          <rsc_defaults><meta_attributes>
            <nvpair name="failure-timeout" value="1h"/><nvpair name="resource-stickiness" value="100"/>
          </meta_attributes></rsc_defaults>
          <op_defaults><meta_attributes><nvpair name="timeout" value="90"/></meta_attributes></op_defaults>
        </configuration>
        """;

    [Theory]
    [InlineData("", "")]
    [InlineData("stonith-action", "fencing-action")]
    [InlineData("10m", "600000ms")]
    [InlineData("\"false\"", "\"No\"")]
    [InlineData("1h", "0")]
    public void The_doctor_accepts_the_recipe_in_any_spelling(string part, string replacement) =>
        Assert.True(Assert.Single(Check(part is "" ? Recipe : Recipe.Replace(part, replacement))).Ok);

    [Theory]
    [InlineData("\"off\"", "\"reboot\"", "stonith-action")]
    [InlineData("hosta", "hosta.example.org", "the same name")]
    [InlineData("\"false\"", "\"true\"", "start-failure-is-fatal")]
    [InlineData("\"60\"", "\"INFINITY\"", "migration-threshold")]
    [InlineData("\"60\"", "\"1\"", "is given up before")]
    [InlineData("1h", "PT1M", "a failed migration")]
    [InlineData("1h", "5s", "a failed migration of 'db' is repeated without end")]
    [InlineData("<group>", "<group><meta_attributes><nvpair name='resource-stickiness' value='0'/></meta_attributes>", "stickiness")]
    [InlineData("<op name=\"stop\" timeout=\"10m\"/>", "", "90 s for stop")]
    [InlineData("30m", "20s", "20 s for migrate_to")]
    [InlineData("name=\"timeout\"", "name=\"other\"", "20 s for start")]
    public void The_doctor_names_each_departure_from_the_recipe(string part, string replacement, string advice)
    {
        var finding = Assert.Single(Check(Recipe.Replace(part, replacement)));
        Assert.False(finding.Ok);
        Assert.Contains(advice, finding.Text);
    }

    [Theory]
    [InlineData("5s")]
    [InlineData("1m")]
    public void One_run_gives_all_the_advice_and_enables_retries_before_it_lengthens_the_failure_timeout(string expiry)
    {
        var earlier = Recipe.Replace("\"false\"", "\"true\"").Replace("\"60\"", "\"0\"").Replace("30m", "20s").Replace("1h", expiry);

        Assert.Collection(
            Check(earlier),
            finding => Assert.Contains("migrate_to timeout=30m", finding.Text),
            finding => Assert.Contains("migration-threshold -v 60", finding.Text),
            finding => Assert.Contains("start-failure-is-fatal -v false", finding.Text),
            finding => Assert.Contains("failure-timeout -v 3600s", finding.Text));
    }

    static List<Finding> Check(string cib) => new PacemakerCheck(XElement.Parse(cib)).Run(["hosta"], lacksAgent: false);
}
