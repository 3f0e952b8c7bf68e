namespace OvirtSpm.VolumeOps.Devices;

/// <summary>The file of a volume, past the page cache.</summary>
interface IOpenFile : IDisposable
{
    IDataDevice Data { get; }

    /// <summary>F2: an exclusive lock on the bytes that QEMU's programs lock, held by the very description that writes.</summary>
    /// <returns>False: a program has it open, on whatever host.</returns>
    bool TryLock();

    /// <summary>Whether <see cref="TryLock"/> would fail. Unlike that, it works on a file that is open for reading.</summary>
    bool IsLockedByOthers() => !TryLock();

    /// <summary>Where anything was written, in order; the rest reads as zeros and takes no space.</summary>
    Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync();

    /// <summary>Makes it end there.</summary>
    Task ResizeAsync(long sizeBytes);

    /// <summary>Everything that was issued has returned.</summary>
    Task WhenWritesReturnedAsync();
}
