using OvirtSpm.Coordination;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class TickerTests
{
    readonly ManualClock clock = new();

    static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public void Pauses_share_one_timer_and_end_at_their_nearest_ticks()
    {
        var first = PauseAsync(2);
        Pass(0.3);
        Task[] pauses = [PauseAsync(0.5), PauseAsync(1), first, PauseAsync(2), PauseAsync(3)];
        Assert.Equal(1, clock.Timers);

        Pass(0.6);
        Assert.Equal(0, pauses.Count(pause => pause.IsCompleted));
        Pass(0.1);
        Assert.Equal([true, true, false, false, false], pauses.Select(pause => pause.IsCompleted));
        Pass(1);
        Assert.Equal([true, true, true, true, false], pauses.Select(pause => pause.IsCompleted));
    }

    [Fact]
    public void A_pause_of_another_length_is_not_rounded()
    {
        var pause = PauseAsync(1.2);
        Pass(1.1);
        Assert.False(pause.IsCompleted);
        Pass(0.1);
        Assert.True(pause.IsCompleted);
    }

    [Fact]
    public async Task A_stop_ends_only_its_own_pause_and_does_so_normally()
    {
        using var stop = new CancellationTokenSource();
        var (stopped, other) = (Ticker.PauseAsync(TimeSpan.FromSeconds(5), clock, stop.Token), PauseAsync(5));

        await stop.CancelAsync();

        await stopped;
        Assert.False(other.IsCompleted);
    }

    [Fact]
    public async Task A_step_that_blocks_delays_the_other_loops_only_until_the_next_tick()
    {
        using var release = new ManualResetEventSlim();
        var blocks = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var blocking = PauseAsync(1).ContinueWith(_ => Block(), Stop, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        var other = PauseAsync(1);
        var ticking = Task.Run(() => Pass(1), Stop);
        await blocks.Task;
        Assert.False(other.IsCompleted);

        Pass(1);

        Assert.True(other.IsCompleted);
        release.Set();
        await Task.WhenAll(blocking, ticking);

        void Block()
        {
            blocks.SetResult();
            release.Wait(Stop);
        }
    }

    Task PauseAsync(double seconds) => Ticker.PauseAsync(TimeSpan.FromSeconds(seconds), clock, Stop);

    void Pass(double seconds) => clock.Pass(TimeSpan.FromMilliseconds(Math.Round(1000 * seconds)));
}
