using System.Runtime.CompilerServices;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Guests.Tests;

/// <summary>A libvirt that never connects, so that the node learns about its guests only from the hook.</summary>
sealed class SilentLibvirt : ILibvirt, IGuestMonitor
{
    public event Action? Changed { add { } remove { } }

    public string Name => "libvirt";

    public string Trouble => "libvirt does not respond";

    public IGuestMonitor MonitorOf(Guid domain) => this;

    public Task<bool?> IsActiveAsync(Guid domain, CancellationToken stop) => Task.FromResult<bool?>(null);

    public async IAsyncEnumerable<IGuestSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        var stopped = new TaskCompletionSource();
        using var registration = stop.Register(stopped.SetResult);
        await stopped.Task;
        yield break;
    }
}
