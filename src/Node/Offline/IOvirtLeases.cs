using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Node.Offline;

/// <summary>The host id and SPM leases of an oVirt domain that has not been adopted, and so has no ovirt-spm records.</summary>
interface IOvirtLeases : IHostIds
{
    string Lockspace { get; }

    LeaseGeometry Geometry { get; }

    ILeaseArea Leases { get; }

    long SpmLeaseOffset { get; }

    /// <summary>R7: locks a host id's sector against other processes on this machine.</summary>
    bool TryLockHostId(int hostId);

    /// <summary>R8: completes when no write is in flight.</summary>
    Task WhenAllWritesReturnedAsync();
}
