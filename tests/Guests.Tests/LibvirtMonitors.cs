using System.Runtime.CompilerServices;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Guests.Tests;

/// <summary>A libvirt that passes the node's commands to the host's <see cref="ScriptedQemu"/>, while there is one.</summary>
sealed class LibvirtMonitors(GuestHost host, TimeProvider clock) : ILibvirt, IGuestMonitor
{
    public event Action? Changed { add { } remove { } }

    public string Name => "libvirt";

    public string Trouble => "libvirt does not respond";

    public IGuestMonitor MonitorOf(Guid domain) => this;

    public Task<bool?> IsActiveAsync(Guid domain, CancellationToken stop) => Task.FromResult<bool?>(null);

    public async IAsyncEnumerable<IGuestSession> SessionsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            if (host.Qemu is { HasExited: false } qemu)
            {
                yield return host.Session = new ScriptedSession(new BorrowedMonitor(qemu, clock));
            }
            else if (PlainSession.IsOpen(host))
            {
                yield return new PlainSession(host, clock);
            }
            // A cancellable wait would continue on the thread pool.
            await Task.Delay(TimeSpan.FromSeconds(1), clock, CancellationToken.None);
        }
    }
}
