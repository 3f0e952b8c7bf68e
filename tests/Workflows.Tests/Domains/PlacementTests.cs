using OvirtSpm.Workflows.Domains;

namespace OvirtSpm.Workflows.Tests.Domains;

public sealed class PlacementTests
{
    [Fact]
    public void A_disk_goes_to_the_open_shared_domain_with_the_most_room_that_all_hosts_have()
    {
        Placement[] domains =
        [
            Domain("small", 10), Domain("large", 20), Domain("closed", 99) with { IsOpen = false },
            Domain("local", 99) with { IsShared = false }, Domain("slots", 99) with { FreeSlots = 0 },
            Domain("one host", 99) with { Hosts = new HashSet<string> { "a" } },
        ];
        string? Chosen(params string[] parentIn) => Placement.Choose(domains, [.. parentIn.Select(Node)])?.Node.Name;

        Assert.Equal(("large", "small", "local", "large"), (Chosen(), Chosen("small"), Chosen("local"), Chosen("closed")));
    }

    [Fact]
    public void A_drain_counts_snapshots_and_a_template_once_per_target_and_is_refused_if_one_disk_does_not_fit()
    {
        VolumeReply[] volumes =
        [
            Volume("base", 10, null) with { Role = "template" }, Volume("db@a", 30, "base"), Volume("db", 5, "db@a"),
            Volume("web", 5, "base"), Volume("mail", 4, "base"),
        ];
        IEnumerable<string> Plan(long second) => DrainPlan.Build(volumes, [(Domain("one", 50), []), (Domain("two", second), [])])
            .Select(step => $"{step.Volume.Volume} {step.To.Name}");

        Assert.Equal(["db one", "web one", "mail two", "base one"], Plan(14));
        Assert.Contains("no room for mail", Assert.Throws<Refusal>(() => Plan(13)).Message);
    }

    static DomainNode Node(string name) => new(name, "");

    static Placement Domain(string name, long room) => new(Node(name), true, true, room, 100, new HashSet<string> { "a", "b" });

    static VolumeReply Volume(string name, long bytes, string? parent) =>
        new(name, "", parent, "leaf", name, "cow", "sparse", 100, bytes, 100, null, "ready", [], []);
}
