using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Node.Metrics;

namespace OvirtSpm.SpmNode.Tests.Metrics;

public class NodeMetricsTests
{
    static readonly NodeReadings Leading = new("leading", 42, 7.5, 1L << 40, 3, 1, WatchdogUnsafe: true);

    [Fact]
    public void Two_nodes_in_one_process_do_not_add_up()
    {
        using var first = new NodeMetrics();
        using var second = new NodeMetrics();
        using var ofFirst = new MetricsPage(first.Meter);
        using var ofSecond = new MetricsPage(second.Meter);

        first.Committed(TimeSpan.FromMilliseconds(4), requests: 20);
        second.Extended("done");

        Assert.Equal(1, ExpositionReader.Read(ofFirst.Read()).Value("spm_commits_total"));
        Assert.Equal(0, ExpositionReader.Read(ofSecond.Read()).Value("spm_commits_total"));
        Assert.Equal(1, ExpositionReader.Read(ofSecond.Read()).Value("spm_extends_total", ("outcome", "done")));
    }

    [Fact]
    public void Guests_are_counted_by_their_verdicts_and_not_at_all_while_there_are_none()
    {
        using var metrics = new NodeMetrics();
        using var reader = new MetricsPage(metrics.Meter);
        static DefinitionReply Guest(string state) => new("vm", Guid.NewGuid(), "v", DefinitionReply.Running, "h1", null, [])
        {
            Wanted = DefinitionReply.Running, Verdict = new(state, Severity.Ok),
        };
        metrics.Guests.Verdicts = () => [Guest(GuestStates.Paused), Guest(GuestStates.Running), Guest(GuestStates.Paused)];

        var page = ExpositionReader.Read(reader.Read());
        metrics.Guests.Verdicts = () => null;

        Assert.Equal(2, page.Value("spm_guests", ("state", "paused"), ("guest_host", "h1"), ("wanted", "running")));
        Assert.DoesNotContain(ExpositionReader.Read(reader.Read()).Samples, sample => sample.Name == "spm_guests");
    }

    [Fact]
    public void A_greeting_is_no_failed_extend()
    {
        List<string> outcomes = [];
        var counters = new PoolCounters { OnExtend = outcomes.Add };
        foreach (var volume in new[] { Guid.Empty, Guid.NewGuid() })
        {
            counters.Refused(new(SizeBytes: 1, HostId: 1, Generation: 1, Epoch: null) { Volume = $"{volume}" }, Refusal.NotFound("none"));
        }
        Assert.Equal(["notfound"], outcomes);
    }

    [Fact]
    public void Every_instrument_the_dashboard_is_drawn_from_is_on_the_page()
    {
        using var metrics = new NodeMetrics { Readings = () => Leading };
        using var reader = new MetricsPage(metrics.Meter);
        metrics.Committed(TimeSpan.FromMilliseconds(4), requests: 20);
        metrics.Extended("done");
        metrics.LeaseRenewal.Record(0.001);

        var page = ExpositionReader.Read(reader.Read());

        Assert.Equal(7.5, page.Value("spm_lease_margin_seconds"));
        Assert.Equal(42, page.Value("spm_epoch"));
        Assert.Equal(1L << 40, page.Value("spm_free_bytes"));
        Assert.Equal(3, page.Value("spm_volumes"));
        Assert.Equal(1, page.Value("spm_nbd_held_writes"));
        Assert.Equal(1, page.Value("spm_watchdog_unsafe"));
        Assert.Equal(1, page.Value("spm_commit_seconds_bucket", ("le", "0.005")));
        Assert.Equal(0, page.Value("spm_commit_seconds_bucket", ("le", "0.003")));
        Assert.Equal(20, page.Value("spm_commit_requests_sum"));
        Assert.Equal(1, page.Value("spm_lease_renewal_seconds_count"));
        Assert.Equal(0, page.Value("spm_foreign_writes_total"));
        Assert.Equal(page.Types.Count, page.Help.Count);
    }

    [Theory]
    [InlineData("leading", 5)]
    [InlineData("something else", 6)]
    public void Exactly_the_role_a_node_has_is_one(string role, int rows)
    {
        using var metrics = new NodeMetrics { Readings = () => Leading with { Role = role } };
        using var reader = new MetricsPage(metrics.Meter);

        var roles = ExpositionReader.Read(reader.Read()).Samples.Where(sample => sample.Name == "spm_role").ToArray();

        Assert.Equal(rows, roles.Length);
        Assert.Equal(role, Assert.Single(roles, sample => sample.Value == 1).Labels["role"]);
    }

    [Fact]
    public void What_is_not_known_is_not_shown()
    {
        using var metrics = new NodeMetrics();
        using var reader = new MetricsPage(metrics.Meter);
        Assert.DoesNotContain("spm_epoch", reader.Read());

        metrics.Readings = () => Leading with { LeaseMarginSeconds = null, FreeBytes = null };

        var text = reader.Read();
        Assert.DoesNotContain("spm_lease_margin_seconds", text);
        Assert.DoesNotContain("spm_free_bytes", text);
        Assert.Contains("spm_epoch 42\n", text);
    }
}
