using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests;

public sealed class HostListTests
{
    [Fact]
    public void A_large_pool_keeps_a_row_for_the_SPM_and_for_each_host_that_differs()
    {
        var hosts = Hosts(239);
        hosts[8] = hosts[8] with { State = "dead" };
        hosts[9] = hosts[9] with { Maintenance = true };
        hosts = hosts.ConvertAll(host => host.HostId > 200 ? host with { Verdict = new("unreachable", Severity.Warning) } : host);

        var groups = HostListVerb.GroupsOf(hosts);

        Assert.Equal([1, 9, 10], hosts.Except(groups.SelectMany(group => group)).Select(host => host.HostId));
        Assert.Equal(
            [
                "197 further hosts (live): 'h2', 'h3', 'h4' and 194 more hosts",
                "39 further hosts (unreachable): 'h201', 'h202', 'h203' and 36 more hosts",
                "'spm host list --all' shows each of them.",
            ],
            HostListVerb.LinesOf(groups));
    }

    [Fact]
    public void A_pool_of_forty_hosts_is_shown_whole() => Assert.Empty(HostListVerb.GroupsOf(Hosts(40)));

    static List<HostReply> Hosts(int count) =>
    [
        .. Enumerable.Range(1, count).Select(id =>
            new HostReply(id, $"h{id}", "live", 1, $"http://h{id}:7400", id == 1 ? "spm" : "hsm", 1, null, "1.5.0", 0, false)),
    ];
}
