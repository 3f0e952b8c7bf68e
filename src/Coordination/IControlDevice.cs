using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Coordination;

/// <summary>A device or file that has leases, records or metadata, opened once.</summary>
public interface IControlDevice : IDisposable
{
    /// <summary>What the user called it.</summary>
    string Path { get; }

    int SectorSize { get; }

    long SizeBytes { get; }

    /// <summary>Metadata and the journal: written by the SPM alone.</summary>
    IPvArea Metadata { get; }

    /// <summary>Leases, records and maps: small durable writes at fixed places.</summary>
    ILeaseArea Window(long offsetBytes, long lengthBytes);

    /// <summary>As <see cref="Window"/>, for what no safety rests on: neither the SPM lease nor the end of a term waits for this I/O. The host id does (R8).</summary>
    ILeaseArea Aside(long offsetBytes, long lengthBytes) => Window(offsetBytes, lengthBytes);

    /// <summary>R7: an exclusive lock of this machine's kernel on a range, held by the very file description that writes it.</summary>
    bool TryLock(long offsetBytes, long lengthBytes);

    /// <summary>Gives a lock back under which nothing was written.</summary>
    void Unlock(long offsetBytes, long lengthBytes);

    /// <summary>R8: completes when every metadata, lease and record write issued so far has returned from the kernel.</summary>
    Task WhenControlWritesReturnedAsync();

    /// <summary>R8: completes at the first moment without a write on its way, guest data included. Close the volumes first: guests that write
    /// without a pause leave no such moment.</summary>
    Task WhenAllWritesReturnedAsync();
}
