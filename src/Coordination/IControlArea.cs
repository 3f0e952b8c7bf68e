using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases.OnDisk;

namespace OvirtSpm.Coordination;

/// <summary>What a shared domain of any kind stores: host ids, leases, host records, the journal and the event log.</summary>
interface IControlArea : IHostIds, IDisposable
{
    /// <summary>The SPM's resource, as oVirt calls it.</summary>
    public const string SpmResource = "SDM";

    /// <summary>The domain's.</summary>
    Guid Uuid { get; }

    /// <summary>The storage kind, as the API reports it.</summary>
    string Kind => "block";

    string Lockspace { get; }

    LeaseGeometry Geometry { get; }

    int SectorSize => Ids.SectorSize;

    /// <summary>Has the SPM's lease.</summary>
    ILeaseArea Leases { get; }

    long SpmLeaseOffset => DomainLimits.SpmLeaseSlot * DomainLimits.AlignmentBytes;

    /// <summary>Leases that users name, and the index that finds them.</summary>
    ILeaseArea ExternalLeases { get; }

    /// <summary>Records of ours; <see cref="SpmLayout"/> says what lies where.</summary>
    ILeaseArea Spm { get; }

    /// <summary>Its identity.</summary>
    Superblock Superblock { get; }

    SpmLayout Layout => Superblock.Layout;

    JournalPlace Journal { get; }

    /// <summary>The storage itself refuses what a host sends after others took its place, so no watchdog is needed.</summary>
    bool RefusesLateWrites => false;

    /// <summary>A part of <see cref="Spm"/> for what no safety rests on: neither the SPM lease nor the end of a term waits for this I/O. The host id does (R8).</summary>
    ILeaseArea Aside(Region part);

    /// <summary>R7: an exclusive lock on a host id's sector, held by the very file description that writes it.</summary>
    bool TryLockHostId(int hostId);

    /// <summary>Gives a lock back under which nothing was written.</summary>
    void UnlockHostId(int hostId);

    /// <summary>What processes lock that were started under a lease of this host id: bytes that no other lock covers.</summary>
    ByteRange HeirsOf(int hostId);

    /// <returns>False while such a process runs.</returns>
    bool HasNoHeirs(int hostId);

    /// <summary>R8: completes when every metadata, lease and record write issued so far has returned from the kernel.</summary>
    Task WhenControlWritesReturnedAsync();

    /// <summary>R8: completes at the first moment without a write on its way, guest data included. Close the volumes first: guests that write
    /// without a pause leave no such moment.</summary>
    Task WhenAllWritesReturnedAsync();

    /// <summary>R48: evidence of which machine a host id belongs to.</summary>
    Task<EntryOwner> ReadEntryOwnerAsync(HostIdentity self);

    /// <summary>Takes over what a killed command of this machine left in the activation map of its host id.</summary>
    Task AdoptActivationsAsync(Membership membership) => Task.CompletedTask;

    /// <summary>R37: the open term that the metadata names; null if there is none, or the metadata is lost.</summary>
    Task<OpenTerm?> ReadOpenTermAsync() => Task.FromResult<OpenTerm?>(null);

    /// <summary>R19: the timeouts as they stand on the storage now.</summary>
    /// <returns>Null when they are lost there: nobody else can come with others.</returns>
    /// <exception cref="Refusal">They cannot be read.</exception>
    Task<LeaseTiming?> ReadTimingAsync();
}

/// <summary>Bytes of a device or file.</summary>
readonly record struct ByteRange(string Path, long OffsetBytes, long LengthBytes);
