using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public sealed class GreetingsTests
{
    static readonly Peer Spm = new(new HostGeneration(1, 1), "192.0.2.1", 8400);

    readonly Greetings greetings = new();

    [Theory]
    [InlineData(3, new[] { 0, 5, 15, 35, 55, 75 })]
    [InlineData(236, new[] { 55, 60, 70 })]
    public void A_host_greets_in_its_turn_and_ever_more_rarely_while_that_fails(int place, int[] seconds) =>
        Assert.Equal(seconds, Enumerable.Range(0, 80).Where(second => IsDue(second, isLinked: false, place)));

    [Fact]
    public void A_connected_host_greets_each_SPM_once_and_again_when_the_connection_is_lost()
    {
        Assert.Equal([0], Enumerable.Range(0, 80).Where(second => IsDue(second, isLinked: true, place: 0)));
        Assert.True(IsDue(80, isLinked: false, place: 0));
    }

    bool IsDue(int second, bool isLinked, int place) => greetings.IsDue(TimeSpan.FromSeconds(second), Spm, isLinked, place);
}
