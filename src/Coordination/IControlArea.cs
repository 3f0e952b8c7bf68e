using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination;

/// <summary>What a shared domain of any kind stores: host ids, leases, host records, the journal and the event log.</summary>
interface IControlArea : IHostIds, IDisposable
{
    /// <summary>oVirt's resource name for the SPM lease.</summary>
    public const string SpmResource = "SDM";

    /// <summary>The domain's UUID.</summary>
    Guid Uuid { get; }

    /// <summary>The storage kind, as the API reports it.</summary>
    string Kind => "block";

    string Lockspace { get; }

    LeaseGeometry Geometry { get; }

    int SectorSize => Ids.SectorSize;

    /// <summary>The area that contains the SPM lease.</summary>
    ILeaseArea Leases { get; }

    long SpmLeaseOffset => DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes;

    /// <summary>The named leases and their index.</summary>
    ILeaseArea ExternalLeases { get; }

    /// <summary>The area for ovirt-spm's own records, laid out by <see cref="SpmLayout"/>.</summary>
    ILeaseArea Spm { get; }

    /// <summary>The superblock of <see cref="Spm"/>, which identifies the pool.</summary>
    Superblock Superblock { get; }

    SpmLayout Layout => Superblock.Layout;

    JournalPlace Journal { get; }

    /// <summary>Raised when a read shows that the storage has gone back in time (R57), or when this host withdraws (R65).</summary>
    HaltAlarm Halt { get; }

    /// <summary>Whether the storage itself rejects writes from a host that has been replaced, so that no watchdog is needed.</summary>
    bool RefusesLateWrites => false;

    /// <summary>
    /// Opens a region of <see cref="Spm"/> for I/O that is not safety-critical. Releasing the SPM lease or ending a term does not wait for
    /// this I/O, but releasing the host id does (R8).
    /// </summary>
    ILeaseArea Aside(Region part);

    /// <summary>R7: locks a host id's sector exclusively, through the same open file description that writes it.</summary>
    bool TryLockHostId(int hostId);

    /// <summary>Releases the lock. Call this only if nothing was written under it.</summary>
    void UnlockHostId(int hostId);

    /// <summary>The byte range locked by processes that were started under a lease of this host id. It overlaps no other lock.</summary>
    ByteRange HeirsOf(int hostId);

    /// <returns>False while a process holds a lock on <see cref="HeirsOf"/>.</returns>
    bool HasNoHeirs(int hostId);

    /// <summary>R8: completes when every metadata, lease and record write issued so far has returned from the kernel.</summary>
    Task WhenControlWritesReturnedAsync();

    /// <summary>
    /// R8: completes as soon as no write is in flight, including guest writes. Close the volumes first, or a busy guest can delay this
    /// indefinitely.
    /// </summary>
    Task WhenAllWritesReturnedAsync();

    /// <summary>
    /// R48: determines whose activations are recorded under this host id, as evidence of which machine the id belongs to.
    /// </summary>
    Task<EntryOwner> ReadEntryOwnerAsync(HostIdentity self);

    /// <summary>Adopts the entries that a killed command on this machine left in its host id's activation map.</summary>
    Task AdoptActivationsAsync(Membership membership) => Task.CompletedTask;

    /// <summary>R37: the open term that the metadata names; null if there is none, or the metadata is lost.</summary>
    Task<OpenTerm?> ReadOpenTermAsync() => Task.FromResult<OpenTerm?>(null);

    /// <summary>R19: reads the pool's current timeouts from the storage.</summary>
    /// <returns>Null if the stored timeouts are lost, in which case no host can join with different ones.</returns>
    /// <exception cref="Refusal">The timeouts cannot be read.</exception>
    Task<LeaseTiming?> ReadTimingAsync();
}

/// <summary>A byte range of a device or file.</summary>
readonly record struct ByteRange(string Path, long OffsetBytes, long LengthBytes);
