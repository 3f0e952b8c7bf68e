using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class HistoryQueueTests : IEventNotices
{
    static readonly LeaderRoute There = new LeaderRoute.There(2, "host2", "http://host2");

    readonly ManualClock clock = new();
    readonly List<string> told = [];
    readonly List<string> kinds = [];
    int dropped;
    PoolFence? fence;
    LeaderRoute leader = new LeaderRoute.None("none");
    Func<Task<bool?>> answer = () => Task.FromResult<bool?>(true);

    [Fact]
    public async Task The_SPM_writes_its_events_and_those_it_is_told_of()
    {
        var pool = await EventPool.CreateAsync();
        var queue = Queue(pool);
        fence = TestDomain.Fence(5);
        queue.Note(PoolEvent.Of(EventKind.Led, "here"));
        Assert.True(queue.Take(new EventNotice([PoolEvent.Of(EventKind.Paused, "there") with { Host = "host2", Number = 99 }])));
        await AsyncWait.UntilAsync(() => queue.Waiting.Count == 0);

        Assert.Equal(["1 here", "2 there"], await pool.ReadAsync());
        Assert.Equal(["host1", "host2"], queue.TryAnswer(new EventsRequest())!.Select(one => one.Host));
        Assert.Equal([EventKind.Led], kinds);
    }

    [Fact]
    public async Task What_happens_while_there_is_no_SPM_waits_for_one()
    {
        var queue = Queue(await EventPool.CreateAsync());
        queue.Note(PoolEvent.Of(EventKind.Paused, "a"));
        Assert.False(queue.Take(new EventNotice([PoolEvent.Of(EventKind.Paused, "not mine")])));
        await AsyncWait.UntilAsync(() => clock.Timers > 0);
        Assert.Equal(["a"], queue.Waiting.Select(one => one.Text));
        leader = There;
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => queue.Waiting.Count == 0);

        Assert.Equal(["http://host2: a"], told);
    }

    [Fact]
    public async Task The_SPM_is_told_again_only_if_it_certainly_has_nothing()
    {
        var queue = Queue(await EventPool.CreateAsync());
        (leader, answer) = (There, () => Task.FromResult<bool?>(told.Count > 1));
        queue.Note(PoolEvent.Of(EventKind.Paused, "a"));
        await AsyncWait.UntilAsync(() => clock.Timers > 0);
        clock.Pass(TimeSpan.FromSeconds(1));
        await AsyncWait.UntilAsync(() => queue.Waiting.Count == 0);

        Assert.Equal(["http://host2: a", "http://host2: a"], told);
    }

    [Fact]
    public async Task A_full_queue_takes_nothing_more_and_counts_it()
    {
        var queue = Queue(await EventPool.CreateAsync());
        var hanging = new TaskCompletionSource<bool?>();
        (leader, answer) = (There, () => hanging.Task);
        for (var i = 0; i < HistoryQueue.MaxQueued + 7; i++)
        {
            queue.Note(PoolEvent.Of(EventKind.Paused, $"{i}"));
        }

        Assert.Equal((HistoryQueue.MaxQueued, 7), (queue.Waiting.Count, dropped));
        hanging.SetResult(true);
        await AsyncWait.UntilAsync(() => queue.Waiting.Count == 0);
    }

    /// S1: a term that commits, while the device hangs where the history lies.
    [Fact]
    public async Task Commits_and_the_end_of_a_term_do_not_wait_for_a_history_that_hangs()
    {
        var lun = await TestDomain.LunAsync();
        var term = await TestDomain.LeadAsync(lun, epoch: 5);
        var hanging = new TaskCompletionSource();
        var hung = 0;
        lun.BeforeWrite = (_, offset) =>
        {
            var isHistory = EventPool.IsHistory(term.Domain, offset);
            hung += isHistory ? 1 : 0;
            return isHistory ? hanging.Task : Task.CompletedTask;
        };
        var queue = Queue(new EventPool(lun, term.Domain));
        fence = term.Term.Fence;
        queue.Note(PoolEvent.Of(EventKind.Led, "here"));
        await AsyncWait.UntilAsync(() => hung == 1);

        var volume = await term.CreateAsync(bytes: 8L << 30);
        for (var size = 2; size < 20; size++)
        {
            await term.Extension.ExtendAsync(new ExtendVolumeRequest((long)size << 27, null, null, null) { Volume = $"{volume}" })
                .WaitAsync(Hang.Limit);
            queue.Note(PoolEvent.Of(EventKind.Operator, $"extend {size}"));
        }
        term.Term.Fence.Close("the term ended");
        await term.EndAsync().WaitAsync(Hang.Limit);
        Assert.Equal((19, 1), (queue.Waiting.Count, hung));
        hanging.SetResult();
    }

    public Task<bool?> NotifyAsync(string url, EventNotice notice)
    {
        told.AddRange(notice.Events.Select(one => $"{url}: {one.Text}"));
        return answer();
    }

    HistoryQueue Queue(EventPool pool) => new(
        new HostIdentity(1, "host1", "/s", Guid.Empty, Guid.Empty, "http://host1", "0"), () => fence, () => leader, this, term => new(new(new(pool.Domain), term)), clock)
    {
        OnNoted = kinds.Add, OnDropped = count => dropped += count,
    };
}
