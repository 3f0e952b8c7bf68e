using OvirtSpm.Api.Client;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.Node.Events;
using OvirtSpm.SpmNode.Cli;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class EventsAskedTests
{
    static readonly DateTimeOffset Start = new(2026, 1, 31, 8, 0, 0, TimeSpan.Zero);

    static PoolEvent Event(long number) => new(number, Start.AddMinutes(number), number % 2 == 0 ? EventKind.Led : EventKind.Paused, $"{number}");

    static IEnumerable<long> Numbers(IEnumerable<PoolEvent>? events) => events!.Select(one => one.Number!.Value);

    [Fact]
    public void The_last_ones_are_answered_or_the_first_ones_behind_a_number()
    {
        var events = Enumerable.Range(1, 9).Select(number => Event(number)).ToList();
        Assert.Equal([7, 8, 9], Numbers(new EventsRequest(Limit: 3).Choose(events)));
        Assert.Equal([3, 4, 5], Numbers(new EventsRequest(After: 2, Limit: 3).Choose(events)));
        Assert.Equal([8], Numbers(new EventsRequest(Since: Start.AddMinutes(7), Kind: EventKind.Led).Choose(events)));
        Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => new EventsRequest(Limit: 0).Choose(events)).Code);
    }

    [Fact]
    public void Memory_answers_only_what_it_has_completely()
    {
        var recent = new RecentEvents();
        recent.Add(Event(1));
        Assert.Null(recent.TryAnswer(new EventsRequest()));
        recent.IsReady = true;
        Assert.Equal([1], Numbers(recent.TryAnswer(new EventsRequest())));
        for (var number = 2; number <= 1200; number++)
        {
            recent.Add(Event(number));
        }

        Assert.Equal([1199, 1200], Numbers(recent.TryAnswer(new EventsRequest(After: 1198))));
        Assert.Equal([1200], Numbers(recent.TryAnswer(new EventsRequest(Limit: 1))));
        Assert.Equal([1200], Numbers(recent.TryAnswer(new EventsRequest(Since: Start.AddMinutes(1200)))));
        Assert.Null(recent.TryAnswer(new EventsRequest(After: 100)));
        Assert.Null(recent.TryAnswer(new EventsRequest(Kind: EventKind.Paused)));
    }

    [Theory]
    [InlineData("2h", 7200)]
    [InlineData("1.5m", 90)]
    [InlineData("3d", 259200)]
    public void A_time_is_given_as_how_long_ago_it_was(string given, int seconds) =>
        Assert.InRange((DateTimeOffset.UtcNow - EventsVerb.Since(given)!.Value).TotalSeconds, seconds - 1, seconds + 60);

    [Fact]
    public void Or_as_a_time_of_day_and_nothing_else()
    {
        Assert.Equal(Start, EventsVerb.Since("2026-01-31T08:00Z"));
        Assert.Equal(Start, EventsVerb.Since("2026-01-31 08:00"));
        Assert.All(["", "h", "-2h", "2 weeks", "9999999d"], wrong => Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => EventsVerb.Since(wrong)).Code));
    }

    [Fact]
    public async Task What_a_person_changes_is_told_with_who_asked_and_what_a_host_asks_for_its_guest_is_not()
    {
        var node = new ScriptedNode();
        await using var served = await ServedNode.StartAsync(node);
        await using var client = new NodeClient(served.Url);
        await client.AskAsync(new ListVolumesRequest());
        await client.AskAsync(new ExtendVolumeRequest(1, 3, 1, 1) { Volume = "v" });
        await client.AskAsync(new ExtendVolumeRequest(1 << 20, null, null, null) { Volume = "v" });
        await client.AskAsync(new DeleteVolumeRequest("v"));

        Assert.Equal(["volume extend 'v' to 1 MiB", "volume delete 'v'"], node.Noted.Events.Select(one => one.Text));
        Assert.All(node.Noted.Events, one => Assert.Equal((EventKind.Operator, "127.0.0.1"), (one.Kind, one.By)));
        // What the answer names: a few letters may have been typed.
        Assert.Equal([ScriptedNode.Volume.Volume, "v"], node.Noted.Events.Select(one => one.Volume));
    }

    [Fact]
    public async Task A_host_learns_whether_the_SPM_has_what_it_told()
    {
        var node = new ScriptedNode();
        await using var transport = new HttpClusterTransport(TimeSpan.FromSeconds(5));
        var notice = new EventNotice([PoolEvent.Of(EventKind.Paused, "\u001b[2J")]);
        string url;
        await using (var served = await ServedNode.StartAsync(node))
        {
            url = served.Url;
            Assert.True(await transport.NotifyAsync(url, notice));
            node.LeaderUrl = "http://other";
            Assert.False(await transport.NotifyAsync(url, notice));
        }

        Assert.False(await transport.NotifyAsync(url, notice));
        Assert.Equal("\u001b[2J", node.Noted.Events[0].Text);
    }

    [Fact]
    public void A_guest_that_is_refused_every_few_seconds_is_told_once_in_a_while()
    {
        var (clock, noted) = (new ManualClock(), new NotedEvents());
        var refused = new RefusedExtends(clock, noted);
        void Ask(Refusal why) => refused.Note(new ExtendVolumeRequest(1, 3, 1, 1) { Volume = "v" }, why);
        Ask(Refusal.NoSpace("the pool is full."));
        Ask(Refusal.NoSpace("the pool is full."));
        Ask(Refusal.NotFound("there is no such volume."));
        Assert.Equal(["volume v was not extended: the pool is full."], noted.Events.Select(one => one.Text));
        clock.Pass(TimeSpan.FromMinutes(11));
        Ask(Refusal.NoSpace("the pool is full."));

        Assert.Equal(2, noted.Events.Count);
    }
}
