using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Leases.HostId;

/// <summary>One host id as this host sees it now.</summary>
/// <param name="Holder">The unique host name in the sector.</param>
/// <param name="Since">When the sector was last seen to change, on this host's boot clock.</param>
/// <param name="UnchangedFor">The time from <paramref name="Since"/> to the last read, not to the present.</param>
/// <param name="IoTimeout">The I/O timeout in the host's sector; zero if it has none.</param>
/// <param name="Timestamp">Whole seconds on that host's clock. Only a change is meaningful.</param>
public readonly record struct HostView(
    int Id, ulong Generation, LeaseName Holder, HostState State, TimeSpan Since, TimeSpan UnchangedFor, TimeSpan IoTimeout, ulong Timestamp)
{
    public string Name => Holder.ToString();

    /// <inheritdoc cref="LeaderRecord.IsMarked"/>
    public bool IsMarked { get; init; }
}
