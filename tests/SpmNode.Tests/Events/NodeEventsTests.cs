using OvirtSpm.Contracts;
using OvirtSpm.Node.Hosting;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class NodeEventsTests
{
    [Fact]
    public async Task A_LUN_that_does_not_answer_is_told_in_time_and_read_again_when_it_does()
    {
        var pool = await EventPool.CreateAsync();
        await pool.Lead(5).WriteAsync(EventPool.Events("a"));
        var clock = new ManualClock();
        var events = new NodeEvents(pool.Domain, null, clock);
        var answers = new TaskCompletionSource();
        pool.Lun.Reads = answers.Task;
        Task<IReadOnlyList<PoolEvent>>[] asked = [events.AnswerAsync(new EventsRequest()), events.AnswerAsync(new EventsRequest())];
        await AsyncWait.UntilAsync(() => clock.Timers == 2);
        clock.Pass(TimeSpan.FromSeconds(5));
        foreach (var one in asked)
        {
            Assert.Equal(RefusalCode.Unavailable, (await Assert.ThrowsAsync<Refusal>(() => one)).Code);
        }

        pool.Lun.Reads = Task.CompletedTask;
        answers.SetResult();
        Assert.Equal("a", Assert.Single(await events.AnswerAsync(new EventsRequest())).Text);
    }

    [Fact]
    public async Task The_whole_log_is_read_with_sixteen_requests()
    {
        var pool = await EventPool.CreateAsync();
        await pool.Lead(5).WriteAsync(EventPool.Events("a"));
        var reads = 0;
        pool.Lun.BeforeRead = _ => reads++;

        Assert.Single(await pool.ReadAsync());

        Assert.Equal(16, reads);
    }

    [Fact]
    public async Task A_node_that_leads_no_pool_takes_no_events_and_more_than_a_thousand_at_once_are_refused()
    {
        var events = new NodeEvents((await EventPool.CreateAsync()).Domain, null, new ManualClock());
        Assert.False(events.Take(new EventNotice(EventPool.Events("a"))).Taken);
        Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => events.Take(new EventNotice(EventPool.Events(new string[1001])))).Code);
        Assert.Equal(RefusalCode.Invalid, Assert.Throws<Refusal>(() => events.Take(new EventNotice(null!))).Code);
    }
}
