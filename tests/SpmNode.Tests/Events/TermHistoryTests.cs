using System.Text;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.EventLog;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Node.Events;

namespace OvirtSpm.SpmNode.Tests.Events;

public sealed class TermHistoryTests
{
    [Fact]
    public async Task The_next_SPM_goes_on_where_the_last_one_ended()
    {
        var pool = await EventPool.CreateAsync();
        Assert.Empty(await pool.ReadAsync());
        Assert.Equal((3, null), Known(await pool.Lead(5).WriteAsync(EventPool.Events("a", "b", "c"))));
        var next = pool.Lead(6);
        Assert.Equal((1, null), Known(await next.WriteAsync(EventPool.Events("d"))));

        Assert.Equal(["1 a", "2 b", "3 c", "4 d"], await pool.ReadAsync());
        Assert.Equal(["a", "b", "c", "d"], next.TryAnswer(new EventsRequest())!.Select(one => one.Text));
        Assert.Equal([4L], next.TryAnswer(new EventsRequest(After: 3))!.Select(one => one.Number!.Value));
        next.End();
    }

    /// Epoch 5 was let through and stands still before the device; epoch 6 goes on; then the write lands.
    [Fact]
    public async Task What_a_frozen_SPM_still_writes_is_refused_to_it_and_read_by_nobody()
    {
        var pool = await EventPool.CreateAsync();
        var holds = true;
        var frozen = pool.Lead(5, () => holds);
        await frozen.WriteAsync(EventPool.Events("a", "b", "c"));
        TaskCompletionSource reached = new(), goesOn = new();
        pool.Lun.BeforeWrite = (_, _) =>
        {
            pool.Lun.BeforeWrite = null;
            reached.SetResult();
            return goesOn.Task;
        };
        var late = frozen.WriteAsync(EventPool.Events("late"));
        await reached.Task;
        holds = false;
        await pool.Lead(6).WriteAsync(EventPool.Events("d"));
        goesOn.SetResult();

        var (written, mayBeThere, why) = await late;
        Assert.Equal((0, true, RefusalCode.OutcomeUnknown), (written, mayBeThere, Assert.IsType<Refusal>(why).Code));
        var seventh = pool.Lead(7);
        await seventh.WriteAsync(EventPool.Events("e"));
        Assert.Equal(["1 a", "2 b", "3 c", "4 d", "5 e"], await pool.ReadAsync());
        Assert.Equal(["a", "b", "c", "d", "e"], seventh.TryAnswer(new EventsRequest())!.Select(one => one.Text));
    }

    [Fact]
    public async Task Whoever_leads_no_more_writes_nothing_and_knows_it()
    {
        var pool = await EventPool.CreateAsync();
        var (written, mayBeThere, why) = await pool.Lead(5, () => false).WriteAsync(EventPool.Events("a"));

        Assert.Equal((0, false, RefusalCode.NotLeader), (written, mayBeThere, Assert.IsType<Refusal>(why).Code));
        Assert.Empty(await pool.ReadAsync());
    }

    [Fact]
    public async Task A_write_that_fails_costs_its_events_and_the_next_ones_are_written()
    {
        var pool = await EventPool.CreateAsync();
        var history = pool.Lead(5);
        await history.WriteAsync(EventPool.Events("a"));
        pool.Lun.BeforeWrite = (_, _) => throw new IOException("no path");
        Assert.Equal((0, "no path"), Known(await history.WriteAsync(EventPool.Events("b"))));
        pool.Lun.BeforeWrite = null;
        Assert.Equal((1, null), Known(await history.WriteAsync(EventPool.Events("c"))));

        Assert.Equal(["1 a", "2 c"], await pool.ReadAsync());
        Assert.Equal(["a", "c"], history.TryAnswer(new EventsRequest())?.Select(one => one.Text));
    }

    /// The region was never looked at by older versions: whatever wrote there must not keep anybody from reading or writing.
    [Fact]
    public async Task What_anybody_left_in_the_region_breaks_neither_reading_nor_writing()
    {
        var pool = await EventPool.CreateAsync();
        var garbage = new byte[EventRing.SizeBytes];
        new Random(5).NextBytes(garbage);
        pool.Lun.Poke(pool.Domain.SpmOffset + SpmLayout.Events.OffsetBytes, garbage);
        Assert.Empty(await pool.ReadAsync());
        var history = pool.Lead(5);
        Assert.Equal((2, null), Known(await history.WriteAsync(EventPool.Events("a", "b"))));

        Assert.Equal(["1 a", "2 b"], await pool.ReadAsync());
    }

    /// Akka's usual serializer would make whatever type the bytes on the LUN name.
    [Fact]
    public async Task Entries_that_are_none_of_ours_are_not_made_into_anything()
    {
        var pool = await EventPool.CreateAsync();
        var foreign = new EventEntry.Written("pool", 1, 0, "w", 1, "System.IO.FileInfo, System.Runtime", Encoding.UTF8.GetBytes("""{"$type":"System.IO.FileInfo, System.Runtime","fileName":"/x"}"""));
        var broken = new EventEntry.Written("pool", 2, 0, "w", PoolEventSerializer.Number, "event/2", Encoding.UTF8.GetBytes("{"));
        await pool.Store(5).AppendAsync([[foreign], [broken]]);
        var history = pool.Lead(6);
        Assert.Equal((1, null), Known(await history.WriteAsync(EventPool.Events("a"))));

        Assert.Equal(["3 a"], await pool.ReadAsync());
        Assert.Equal(["a"], history.TryAnswer(new EventsRequest())!.Select(one => one.Text));
    }

    [Fact]
    public async Task No_directory_for_snapshots_is_made()
    {
        var pool = await EventPool.CreateAsync();
        await pool.Lead(5).WriteAsync(EventPool.Events("a"));
        Assert.False(Directory.Exists("snapshots"));
    }

    static (int, string?) Known((int Written, bool, Exception? Why) end) => (end.Written, end.Why?.Message);
}
