using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>What the operator learns of a blocked messaging port.</summary>
public sealed class MessageOutageTests : IAsyncDisposable
{
    static readonly Peer Spm = new(new HostGeneration(2, 1), "192.0.2.2", 8400);

    readonly MeshWorld world = new();
    readonly MeshHost host;
    readonly MessageOutage outage;

    public MessageOutageTests()
    {
        host = world.Add(null!);
        outage = new MessageOutage(host, id => $"'host{id}'", host.Log);
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Fact]
    public void A_lasting_outage_is_logged_once_and_is_a_warning_until_messages_get_through()
    {
        Assert.Null(ProblemAt(seconds: 0, Spm));
        Assert.Null(ProblemAt(seconds: 89, Spm));
        Assert.Equal(
            "messages do not reach the SPM, 'host2', although its API port answers. Requests use HTTP instead, so disks still grow. "
            + "Check that the firewalls allow TCP port 8400 between the hosts", ProblemAt(seconds: 90, Spm));
        Assert.NotNull(ProblemAt(seconds: 600, Spm));
        Assert.Single(host.Log);

        Assert.Null(ProblemAt(seconds: 601, spm: null));
        Assert.Null(ProblemAt(seconds: 602, Spm));
    }

    [Fact]
    public void A_new_SPM_gets_the_whole_time_again_and_its_port_is_named()
    {
        var next = new Peer(new HostGeneration(3, 1), "192.0.2.3", 9400);
        ProblemAt(seconds: 0, Spm);
        Assert.Null(ProblemAt(seconds: 100, next));
        Assert.Contains("TCP ports 9400 and 8400", ProblemAt(seconds: 190, next), StringComparison.Ordinal);
    }

    [Fact]
    public void A_frozen_SPM_is_not_blamed_on_a_firewall()
    {
        world.Over[Spm.HostGeneration] = true;
        ProblemAt(seconds: 0, Spm);
        Assert.Null(ProblemAt(seconds: 600, Spm));
    }

    string? ProblemAt(int seconds, Peer? spm)
    {
        outage.Step(TimeSpan.FromSeconds(seconds), spm, ownPort: 8400);
        return outage.Problem;
    }
}
