using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Domain;

/// <summary>
/// The write guard for the commits that create a domain. They need no lease, because no host uses a group that is tagged unready.
/// </summary>
sealed class CreationGuard : IWriteGuard
{
    /// <summary>The first SPM finds this epoch on disk, and raises the lease version above it (R22).</summary>
    public ulong Epoch => 1;

    public bool MayWrite() => true;
}
