namespace OvirtSpm.Linux.Tests;

public sealed class RenewalThreadTests
{
    static readonly TimeProvider Clock = BootTimeProvider.Instance;
    static readonly TimeSpan Short = TimeSpan.FromMilliseconds(20);

    [Fact]
    public async Task Timers_and_continuations_stay_on_one_thread_outside_the_pool()
    {
        var threads = await RenewalThread.RunAsync(async () =>
        {
            List<Thread> seen = [Thread.CurrentThread];
            var fired = new TaskCompletionSource<Thread>();
            await using var timer = Clock.CreateTimer(_ => fired.SetResult(Thread.CurrentThread), null, Short, Timeout.InfiniteTimeSpan);
            seen.Add(await fired.Task);
            await Task.Run(() => Thread.Sleep(Short));
            seen.Add(Thread.CurrentThread);
            Assert.False(Thread.CurrentThread.IsThreadPoolThread);
            return seen;
        });

        Assert.NotSame(Thread.CurrentThread, Assert.Single(threads.Distinct()));
    }

    [Fact]
    public async Task A_delay_never_ends_early_and_another_thread_can_cancel_it()
    {
        using var stop = new CancellationTokenSource();
        var slept = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        var running = RenewalThread.RunAsync(async () =>
        {
            var (began, endless) = (Clock.GetTimestamp(), Task.Delay(TimeSpan.FromHours(1), Clock, stop.Token));
            await Task.Delay(Short, Clock);
            slept.SetResult(Clock.GetElapsedTime(began));
            await endless;
            return true;
        });

        Assert.True(await slept.Task >= Short);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    /// <summary>R8: a host id is released only after the writes that have timed out are counted as completed.</summary>
    [Fact]
    public async Task A_write_that_outlasts_the_thread_still_continues()
    {
        var write = new TaskCompletionSource();
        var counted = await RenewalThread.RunAsync(() => Task.FromResult(CountAsync()));

        write.SetResult();

        Assert.True(await counted);

        async Task<bool> CountAsync()
        {
            await write.Task;
            return Thread.CurrentThread.IsThreadPoolThread;
        }
    }
}
