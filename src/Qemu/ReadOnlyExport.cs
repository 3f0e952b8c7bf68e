using OvirtSpm.DataPath.Nbd;

namespace OvirtSpm.Qemu;

/// <summary>An NBD export that refuses every change.</summary>
abstract class ReadOnlyExport : INbdExport
{
    public abstract string Name { get; }

    public abstract long SizeBytes { get; }

    public abstract int SectorSize { get; }

    public bool ReadOnly => true;

    static ValueTask<NbdError> Refused => ValueTask.FromResult(NbdError.NotPermitted);

    public abstract ValueTask<NbdError> ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken gone);

    public abstract IReadOnlyList<NbdExtent> BlockStatus(long offsetBytes, long lengthBytes, int extentsMax);

    public ValueTask<NbdError> WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data, bool fua, CancellationToken gone) => Refused;

    public ValueTask<NbdError> WriteZeroesAsync(long offsetBytes, long lengthBytes, NbdCommandFlags flags, CancellationToken gone) =>
        Refused;

    public ValueTask<NbdError> TrimAsync(long offsetBytes, long lengthBytes, bool fua, CancellationToken gone) => Refused;

    public ValueTask<NbdError> FlushAsync(CancellationToken gone) => ValueTask.FromResult(NbdError.None);
}
