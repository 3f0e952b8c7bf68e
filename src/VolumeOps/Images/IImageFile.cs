using OvirtSpm.Formats.Qcow2;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>An image that was opened by its path, for reading.</summary>
public interface IImageFile : IImageArea, IDisposable
{
    /// <summary>Whether the run at this offset may contain nonzero data, and where it ends. Unknown ranges count as data.</summary>
    (bool IsData, long EndBytes) RunAt(long offsetBytes) => (true, SizeBytes);

    /// <summary>Reads the data runs of a piece. Even after a failure, it returns only when no read is in flight.</summary>
    internal Task ReadAsync(DiskPiece piece) => piece.ForDataAsync((at, into) => ReadAsync(at, into).AsTask());

    /// <summary>Locks the file so that QEMU and its tools cannot open it for writing.</summary>
    /// <returns>False if one of them already has it open for writing.</returns>
    bool TryLockOutWriters() => true;

    /// <summary>Whether the image was modified since it was opened; false if that cannot be detected.</summary>
    bool HasChanged => false;

    /// <summary>A version stamp that changes when the contents change; null if none is available.</summary>
    string? Edition => null;

    /// <summary>Completes a checksum that is computed while the image is read. Until then, the data must not become usable.</summary>
    /// <exception cref="Refusal">The checksum does not match.</exception>
    Task VerifyAsync() => Task.CompletedTask;
}
