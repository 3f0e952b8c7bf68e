using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using OvirtSpm.Api.Http;
using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;

namespace OvirtSpm.SpmNode.Tests.Composition;

/// <summary>The order in which a node begins and ends, around the real API.</summary>
public sealed class NodeLifeTests : IDisposable
{
    readonly Socket listener = NodeHost.Listen("127.0.0.1:0");
    readonly HttpClient client = new();
    readonly CancellationTokenSource stop = new();
    readonly List<string> seen = [];

    [Fact]
    public async Task The_API_answers_from_before_the_node_begins_until_it_has_given_everything_back()
    {
        await RunAsync(async ending =>
        {
            await AskAsync("begins");
            stop.Cancel();
            await Task.Delay(Timeout.Infinite, ending).ContinueWith(_ => { }, TaskScheduler.Default);
            await AskAsync("hands over");
        });
        Assert.Equal(["announced", "begins: OK", "hands over: OK", "others end"], seen);
    }

    /// The exit code comes from it, as when the host id is in use.
    [Fact]
    public async Task What_ends_the_node_ends_the_process_with_the_same_words()
    {
        var refusal = await Assert.ThrowsAsync<Refusal>(() => RunAsync(_ => throw Refusal.Conflict("this host id is in use")));
        Assert.Equal("this host id is in use", refusal.Message);
        refusal = await Assert.ThrowsAsync<Refusal>(() => RunAsync(async _ =>
        {
            await Task.Yield();
            throw Refusal.Conflict("a moment later");
        }));
        Assert.Equal("a moment later", refusal.Message);
    }

    [Fact]
    public async Task A_signal_while_the_node_begins_ends_it_in_order()
    {
        WebApplication? app = null;
        await RunAsync(async ending =>
        {
            app!.Lifetime.StopApplication();
            await Task.Delay(Timeout.Infinite, ending).ContinueWith(_ => { }, TaskScheduler.Default);
            seen.Add("gave back");
        }, built => app = built);
        Assert.Equal(["announced", "gave back", "others end"], seen);
    }

    [Fact]
    public async Task Clients_that_wait_for_a_task_are_cut_off_when_the_node_has_ended()
    {
        var tasks = new ScriptedTasks();
        tasks.Board.Begin<VolumeReply>("long", "merge", "v", null, (_, _) => new TaskCompletionSource<VolumeReply>().Task);
        Task<HttpResponseMessage>? waiting = null;
        var clock = new Stopwatch();
        await RunAsync(async _ =>
        {
            waiting = client.GetAsync($"http://{listener.LocalEndPoint}/v1/tasks/long?wait=30");
            await Task.Delay(TimeSpan.FromSeconds(1));
            Assert.False(waiting.IsCompleted);
            clock.Start();
        }, node: new ScriptedNode { Tasks = tasks });
        Assert.True(clock.Elapsed.TotalSeconds >= 0.2, $"cut off after {clock.Elapsed}");
        await Assert.ThrowsAsync<HttpRequestException>(() => waiting!);
    }

    [Fact]
    public async Task A_hand_over_has_no_time_limit()
    {
        using var life = Life(_ => Task.CompletedTask);
        await using var app = ApiServer.Build(listener, new ScriptedNode(), life);
        Assert.Equal(Timeout.InfiniteTimeSpan, app.Services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout);
    }

    public void Dispose()
    {
        client.Dispose();
        listener.Dispose();
        stop.Dispose();
    }

    async Task RunAsync(Func<CancellationToken, Task> run, Action<WebApplication>? built = null, ScriptedNode? node = null)
    {
        using var life = Life(run);
        await using var app = ApiServer.Build(listener, node ?? new ScriptedNode(), life);
        built?.Invoke(app);
        await life.RunAsync(app, stop.Token);
    }

    NodeLifetime Life(Func<CancellationToken, Task> run) =>
        new(() => seen.Add("announced"), run, OthersAsync, () => TimeSpan.FromSeconds(0.3));

    async Task OthersAsync(CancellationToken ended)
    {
        await Task.Delay(Timeout.Infinite, ended).ContinueWith(_ => { }, TaskScheduler.Default);
        seen.Add("others end");
    }

    async Task AskAsync(string when)
    {
        using var answer = await client.GetAsync($"http://{listener.LocalEndPoint}/healthz");
        seen.Add($"{when}: {answer.StatusCode}");
    }
}
