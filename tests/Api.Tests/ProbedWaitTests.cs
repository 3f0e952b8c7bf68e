using OvirtSpm.Api.Client;
using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests;

/// <summary>The limit applies to the probe, and not to work that grows with the domain.</summary>
public sealed class ProbedWaitTests
{
    static readonly TimeSpan Short = TimeSpan.FromMilliseconds(4);

    readonly TaskCompletionSource<string> work = new();

    [Fact]
    public async Task Work_that_outlasts_the_limit_many_times_is_awaited_while_the_probes_pass()
    {
        var probes = 0;
        Task ProbeAsync(CancellationToken stop)
        {
            if (++probes == 20)
            {
                work.SetResult("the list");
            }
            return Task.CompletedTask;
        }

        Assert.Equal("the list", await ProbedWait.ForAsync(work.Task, ProbeAsync, Short, TimeProvider.System));
    }

    [Fact]
    public async Task A_probe_that_hangs_ends_the_wait_and_is_cancelled()
    {
        var hanging = Task.CompletedTask;
        await Assert.ThrowsAsync<TimeoutException>(() =>
            ProbedWait.ForAsync(work.Task, stop => hanging = Task.Delay(Timeout.Infinite, stop), Short, TimeProvider.System));
        await Assert.ThrowsAsync<TaskCanceledException>(() => hanging);
    }

    [Fact]
    public Task A_probe_that_is_refused_grants_no_further_time() => Assert.ThrowsAsync<TimeoutException>(() =>
        ProbedWait.ForAsync(work.Task, _ => throw Refusal.Unsupported("local storage has no leases."), Short, TimeProvider.System));

    [Fact]
    public async Task Work_that_completes_at_once_costs_no_probe()
    {
        work.SetResult("the list");
        var result = await ProbedWait.ForAsync(work.Task, _ => throw new InvalidOperationException(), Short, TimeProvider.System);
        Assert.Equal("the list", result);
    }
}
