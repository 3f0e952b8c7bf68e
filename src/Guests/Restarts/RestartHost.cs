using OvirtSpm.Coordination.Hosts;

namespace OvirtSpm.Guests.Restarts;

/// <summary>What restarts need to know about this machine.</summary>
/// <param name="Receives">The setting <c>restartGuests</c>.</param>
/// <param name="MemoryBytes">Reads the size of the machine's RAM, and the part of it that is reserved as huge pages.</param>
/// <param name="ProbeAsync">Finds out whether the machine with a node's URL is on the network.</param>
/// <param name="IsStopping">Whether this machine is shutting down.</param>
sealed record RestartHost(
    bool Receives, Func<(long Total, long Huge)> MemoryBytes, Func<string, Task<HostSign>> ProbeAsync,
    Func<GuestNeed, Task<bool>> HasAsync, Func<bool> IsStopping);
