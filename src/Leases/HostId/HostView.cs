using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>One host id as this host sees it now.</summary>
/// <param name="Holder">The unique name its holder wrote.</param>
/// <param name="Since">When we last saw it change, as time since boot on our boot clock.</param>
/// <param name="UnchangedFor">From <paramref name="Since"/> to the last read, not to the present.</param>
/// <param name="IoTimeout">The I/O timeout in the host's sector; zero if it has none.</param>
/// <param name="Timestamp">Whole seconds on that host's clock. Only a change is meaningful.</param>
public readonly record struct HostView(
    int Id, ulong Generation, LeaseName Holder, HostState State, TimeSpan Since, TimeSpan UnchangedFor, TimeSpan IoTimeout, ulong Timestamp)
{
    public string Name => Holder.ToString();
}
