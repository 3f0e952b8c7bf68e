using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Coordination;

/// <summary>An open device or file that stores leases, records or metadata.</summary>
public interface IControlDevice : IDisposable
{
    /// <summary>The path as the user specified it.</summary>
    string Path { get; }

    int SectorSize { get; }

    long SizeBytes { get; }

    /// <summary>Access to the metadata and the journal, which only the SPM writes.</summary>
    IPvArea Metadata { get; }

    /// <summary>Opens a range for leases, records and maps, which need small durable writes at fixed offsets.</summary>
    ILeaseArea Window(long offsetBytes, long lengthBytes);

    /// <summary>
    /// Like <see cref="Window"/>, for I/O that is not safety-critical. Releasing the SPM lease or ending a term does not wait for this I/O,
    /// but releasing the host id does (R8).
    /// </summary>
    ILeaseArea Aside(long offsetBytes, long lengthBytes) => Window(offsetBytes, lengthBytes);

    /// <summary>R7: takes an exclusive kernel lock on a range, through the same open file description that writes it.</summary>
    bool TryLock(long offsetBytes, long lengthBytes);

    /// <summary>Releases the lock. Call this only if nothing was written under it.</summary>
    void Unlock(long offsetBytes, long lengthBytes);

    /// <summary>R8: completes when every metadata, lease and record write issued so far has returned from the kernel.</summary>
    Task WhenControlWritesReturnedAsync();

    /// <summary>
    /// R8: completes as soon as no write is in flight, including guest writes. Close the volumes first, or a busy guest can delay this
    /// indefinitely.
    /// </summary>
    Task WhenAllWritesReturnedAsync();

    /// <summary>R57: every later write through this object fails with an <see cref="IOException"/>. Reads still work.</summary>
    void StopWrites();
}
