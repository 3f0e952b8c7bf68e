using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>Runs the node and its background loops. They start after the API is serving, and stop while it still is.</summary>
/// <remarks>
/// The node stops in <see cref="StoppingAsync"/> rather than <see cref="StopAsync"/>, because the API must still redirect clients during
/// the final handover.
/// </remarks>
/// <param name="announce">Called first, once the API is serving.</param>
/// <param name="node">Runs the node until cancelled, then hands over the SPM role and releases the host id, without a time limit.</param>
/// <param name="background">Background loops that must run until the node has stopped.</param>
/// <param name="clientTimeout">How long requests in progress may continue after the node has stopped.</param>
sealed class NodeLifetime(
    Action announce, Func<CancellationToken, Task> node, Func<CancellationToken, Task> background,
    Func<TimeSpan> clientTimeout) : IHostedLifecycleService, IDisposable
{
    static readonly TimeSpan BackgroundTimeout = TimeSpan.FromSeconds(10);

    readonly CancellationTokenSource ending = new(), ended = new(), cut = new();
    Task running = Task.CompletedTask, others = Task.CompletedTask;

    /// <summary>Runs until a signal or the token stops the node, or the node stops by itself. Rethrows the node's exception.</summary>
    /// <param name="host">Must have this object as a hosted service, and no shutdown timeout of its own.</param>
    public async Task RunAsync(IHost host, CancellationToken stop)
    {
        var lifetime = host.Services.GetRequiredService<IHostApplicationLifetime>();
        try
        {
            await host.StartAsync(CancellationToken.None);
            using var asked = stop.Register(lifetime.StopApplication);
            await Task.WhenAny(running, Task.Delay(Timeout.Infinite, lifetime.ApplicationStopping));
            lifetime.StopApplication();
        }
        finally
        {
            await host.StopAsync(cut.Token);
        }
        await running;
    }

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        announce();
        others = background(ended.Token).NoteDefects("the background services");
        running = node(ending.Token);
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        ending.Cancel();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cut.CancelAfter(clientTimeout());
        // R26: stop the background loops only now, so that a suspend is still delayed during the final handover.
        ended.Cancel();
        // A background loop that is blocked on a hung device must not keep the process from exiting.
        await Task.WhenAny(others, Task.Delay(BackgroundTimeout, CancellationToken.None));
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        ending.Dispose();
        ended.Dispose();
        cut.Dispose();
    }
}
