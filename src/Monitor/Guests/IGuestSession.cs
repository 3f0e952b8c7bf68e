using OvirtSpm.Monitor.Orders;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>What a watch needs from a running guest.</summary>
/// <exception cref="QmpCommandException">The request was refused; the session continues.</exception>
/// <exception cref="QmpSessionException">The session has ended, or the request timed out.</exception>
public interface IGuestSession
{
    /// <summary>Raw QMP, for live tasks. The first use taints a libvirt domain; no other member does.</summary>
    GuestOrders? Orders { get; }

    /// <summary>Ends with a <see cref="QmpSessionException"/> that says why the session is over.</summary>
    IAsyncEnumerable<GuestEvent> EventsAsync(CancellationToken stop);

    /// <param name="last">The result of the previous poll; null for the first.</param>
    ValueTask<BlockState> PollAsync(BlockState? last, PollScope scope, CancellationToken stop);

    Task<string> RunStatusAsync(CancellationToken stop);

    Task<MigrationPhase> MigrationAsync(CancellationToken stop);

    Task SetThresholdAsync(string node, long offsetBytes, CancellationToken stop);

    Task PauseAsync(CancellationToken stop);

    Task ResumeAsync(CancellationToken stop);

    Task KillAsync(CancellationToken stop);
}

public enum MigrationPhase
{
    /// <summary>The guest did not arrive by migration, and is not being migrated.</summary>
    None,

    /// <summary>QEMU is waiting for an incoming migration.</summary>
    Incoming,

    /// <summary>The guest is here, and may have come by a migration.</summary>
    Arrived,

    /// <summary>The guest still runs here while its memory is copied.</summary>
    Sending,

    /// <summary>The guest is paused for the switchover.</summary>
    Switching,
}
