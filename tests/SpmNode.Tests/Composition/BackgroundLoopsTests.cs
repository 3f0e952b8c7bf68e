using Microsoft.Extensions.Logging;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Composition;

public sealed class BackgroundLoopsTests
{
    readonly ManualClock clock = new();
    readonly ListLogger log = new();
    readonly BackgroundLoops loops;
    Exception? failure;
    bool isExcused;
    int steps;

    public BackgroundLoopsTests() => loops = new(clock, log) { IsExcused = () => isExcused, Patience = TimeSpan.FromSeconds(30) };

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(TaskCanceledException))]
    [InlineData(typeof(NotSupportedException))]
    public void A_failure_that_lasts_is_logged_once_and_is_a_warning_until_it_ends(Type kind)
    {
        failure = (Exception)Activator.CreateInstance(kind, "it broke.")!;
        Start("polling");
        Pass(29);
        Assert.Empty(loops.Warnings);

        Pass(100);
        var warning = Assert.Single(loops.Warnings);
        Assert.Equal((ProblemCode.ServiceFailed, "the background service 'polling' keeps failing: it broke"), (warning.Code, warning.Text));
        Assert.Equal(130, steps);

        failure = null;
        Pass(1);
        Assert.Empty(loops.Warnings);
        Assert.Equal([warning.Text, "the background service 'polling' works again"], log);
        Assert.Equal([LogLevel.Warning, LogLevel.Information], log.Levels);
    }

    [Fact]
    public void Services_that_fail_together_share_one_warning()
    {
        failure = new IOException("no path");
        Start("c");
        Start("a");
        Start("b");
        Pass(30);

        Assert.Equal("the background service 'a' keeps failing: no path. These services fail too: 'b', 'c'", loops.Warnings.Single().Text);
    }

    [Fact]
    public void A_failure_counts_only_from_the_end_of_an_outage()
    {
        (failure, isExcused) = (new IOException("no path"), true);
        Start("polling");
        Pass(100);
        isExcused = false;
        Pass(29);
        Assert.Empty(log);

        Pass(1);
        Assert.Single(loops.Warnings);
    }

    [Fact]
    public void A_failover_causes_no_warning()
    {
        failure = new Refusal(RefusalCode.Unavailable, "no answer") { SilentNode = new Uri("http://spm.test") };
        Start("polling");
        Pass(100);
        failure = Refusal.NotLeader("there is no SPM");
        Pass(100);

        Assert.Empty(log);
    }

    [Fact]
    public async Task A_stopped_loop_waits_for_its_step_and_leaves_no_warning()
    {
        using var stop = new CancellationTokenSource();
        var step = new TaskCompletionSource();
        var next = Task.FromException(new IOException("no path"));
        SynchronizationContext.SetSynchronizationContext(null);
        var running = loops.EveryAsync("polling", TimeSpan.FromSeconds(1), () => next, stop.Token);
        Pass(30);
        next = step.Task;
        Pass(1);

        stop.Cancel();
        Assert.False(running.IsCompleted);
        step.SetCanceled(stop.Token);
        await running;

        Assert.Empty(loops.Warnings);
        Assert.Single(log);
    }

    void Start(string name)
    {
        // The steps then run inside the clock's timers.
        SynchronizationContext.SetSynchronizationContext(null);
        _ = loops.EveryAsync(name, TimeSpan.FromSeconds(1), StepAsync, CancellationToken.None);
    }

    Task StepAsync()
    {
        steps++;
        return failure is null ? Task.CompletedTask : throw failure;
    }

    void Pass(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            clock.Pass(TimeSpan.FromSeconds(1));
        }
    }
}
