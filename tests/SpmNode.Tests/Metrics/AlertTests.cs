using System.Text.RegularExpressions;
using OvirtSpm.SpmNode.Tests.Surface;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Metrics;

/// <c>docker/alerts.yml</c>: whoever is woken by it has something to do, and finds it.
public sealed partial class AlertTests
{
    static readonly IReadOnlyList<string> rules = [.. File.ReadAllText(Clone.At("docker/alerts.yml")).Split("- alert: ").Skip(1)];

    [Fact]
    [Trait("suite", "product")]
    public async Task Each_alert_fires_when_it_should_and_is_silent_when_it_should_be()
    {
        var tests = Clone.At("docker/alerts.test.yml");
        var text = await File.ReadAllTextAsync(tests);
        Assert.All(rules, rule => Assert.Contains($"name: {Name(rule)} ", text, StringComparison.Ordinal));
        Tool.Needs("promtool");
        Tool.Run("promtool", "test", "rules", tests);
    }

    [Fact]
    public async Task Alerts_and_dashboard_ask_for_metrics_that_a_node_has_and_each_alert_can_be_seen_there()
    {
        var served = (await NodePage.LinesAsync()).Select(line => line.Split(' ')[0]).ToHashSet();
        served.UnionWith(MetricsOf(Gateway.PoolMetrics.Merge([("main", null)])));
        var dashboard = await File.ReadAllTextAsync(Clone.At("docker/grafana/dashboards/ovirt-spm.json"));
        var shown = MetricsOf(string.Concat(Query().Matches(dashboard).Select(query => query.Value)));
        Assert.Empty(shown.Except(served));
        Assert.All(rules, rule =>
        {
            var asked = MetricsOf(Expression().Match(rule).Value);
            Assert.True(asked.Count > 0 || rule.Contains("expr: up{", StringComparison.Ordinal), $"{Name(rule)} asks for no metric of a node.");
            Assert.Empty(asked.Except(served));
            Assert.Empty(asked.Except(shown));
        });
    }

    [Fact]
    public async Task Each_alert_leads_to_a_section_that_says_what_to_do()
    {
        var sections = (await File.ReadAllTextAsync(Clone.At("docs/reference/troubleshooting.md"))).Split("\n#");
        Assert.All(rules, rule =>
        {
            var anchor = Runbook().Match(rule).Groups[1].Value;
            var section = sections.SingleOrDefault(section => MarkdownLinks.Anchor(section.Split('\n')[0]) == anchor);
            Assert.True(section is not null, $"{Name(rule)}: docs/reference/troubleshooting.md has no section #{anchor}.");
            Assert.Contains(Name(rule), section, StringComparison.Ordinal);
            Assert.Contains("**Action", section, StringComparison.Ordinal);
        });
    }

    static string Name(string rule) => rule.Split('\n')[0];

    static IReadOnlyCollection<string> MetricsOf(string query) => [.. Metric().Matches(query).Select(metric => metric.Groups[1].Value).Distinct()];

    [GeneratedRegex(@"expr: .*(\n {10}.*)*")]
    private static partial Regex Expression();

    [GeneratedRegex(@"""expr"": .*")]
    private static partial Regex Query();

    [GeneratedRegex(@"\b(spm_\w+?)(?:_bucket|_sum|_count)?\b")]
    private static partial Regex Metric();

    [GeneratedRegex(@"runbook: docs/reference/troubleshooting\.md#(\S+)")]
    private static partial Regex Runbook();
}
