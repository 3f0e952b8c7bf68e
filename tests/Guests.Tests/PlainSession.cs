using System.Runtime.CompilerServices;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Guests.Tests;

/// <summary>A session with a domain that has no <see cref="ScriptedQemu"/>. It reports only the run state.</summary>
sealed class PlainSession(GuestHost host, TimeProvider clock) : IGuestSession
{
    public GuestOrders? Orders => null;

    public static bool IsOpen(GuestHost host) =>
        host is { Libvirt: { Running: not null, IsSilent: false }, Qemu: null or { HasExited: true } };

    public async IAsyncEnumerable<GuestEvent> EventsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        var status = host.Libvirt.Status;
        while (IsOpen(host) && !stop.IsCancellationRequested)
        {
            if (status != host.Libvirt.Status)
            {
                status = host.Libvirt.Status;
                yield return new GuestEvent.Paused();
            }
            // A cancellable wait would continue on the thread pool.
            await Task.Delay(TimeSpan.FromSeconds(1), clock, CancellationToken.None);
        }
        throw new QmpSessionException("the connection to libvirt is closed");
    }

    public async ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop)
    {
        while (host.Libvirt.Hangs)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), clock, CancellationToken.None);
        }
        return new(
            host.Libvirt.Status, new Dictionary<string, NodeDescription>(), new Dictionary<string, long>(),
            new Dictionary<string, string>(), []) { Backing = Array.Empty<string>().ToLookup(file => file) };
    }

    public Task<string> RunStatusAsync(CancellationToken stop) => Task.FromResult(host.Libvirt.Status);

    public Task<MigrationPhase> MigrationAsync(CancellationToken stop) =>
        Task.FromResult(host.Libvirt.Status == "migrating" ? MigrationPhase.Switching : MigrationPhase.Arrived);

    public Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop) => throw new NotSupportedException();

    public Task PauseAsync(CancellationToken stop) => throw new NotSupportedException();

    public Task ResumeAsync(CancellationToken stop) => throw new NotSupportedException();

    public Task KillAsync(CancellationToken stop) => throw new NotSupportedException();
}
