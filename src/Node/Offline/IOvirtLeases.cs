using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Node.Offline;

/// <summary>The leases of a domain that only oVirt leads so far: its hosts' and its SPM's, without any record of ours.</summary>
interface IOvirtLeases : IHostIds
{
    string Lockspace { get; }

    LeaseGeometry Geometry { get; }

    ILeaseArea Leases { get; }

    long SpmLeaseOffset { get; }

    /// <summary>R7, as for a pool of ours.</summary>
    bool TryLockHostId(int hostId);

    /// <summary>R8, as for a pool of ours.</summary>
    Task WhenAllWritesReturnedAsync();
}
