namespace OvirtSpm.VolumeOps.Devices;

/// <summary>A volume's file, opened for direct I/O.</summary>
interface IOpenFile : IDisposable
{
    IDataDevice Data { get; }

    /// <summary>F2: locks the byte range that QEMU locks exclusively, on the same open file description that is used for writing.</summary>
    /// <returns>False if another program, on any host, holds a lock on the file.</returns>
    bool TryLock();

    /// <summary>Whether <see cref="TryLock"/> would fail. Unlike that, it works on a file that is open for reading.</summary>
    bool IsLockedByOthers() => !TryLock();

    /// <summary>Lists the ranges that contain data, in order. The rest of the file is holes.</summary>
    Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync();

    /// <summary>Truncates or extends the file to this size.</summary>
    Task ResizeAsync(long sizeBytes);

    /// <summary>Completes when all issued writes have completed.</summary>
    Task WhenWritesReturnedAsync();

    /// <summary>A value that every write to the file changes; null if the file system provides none.</summary>
    Task<string?> VersionAsync() => Task.FromResult<string?>(null);
}
