using System.Runtime.InteropServices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Linux.Processes;

/// <summary>A new, private file for a disk image. Its data is written back at once, and does not stay in the host's page cache.</summary>
/// <remarks>
/// Otherwise the storage would be idle during the copy, and the final flush would have to write everything. The file is not locked,
/// because SMB would enforce the lock against its second descriptor.
/// </remarks>
sealed class BulkFile(string path) : FileStream(path, new FileStreamOptions
{
    Mode = FileMode.CreateNew, Access = FileAccess.Write, Share = FileShare.ReadWrite, BufferSize = 0, UnixCreateMode = PrivateFile.Mode,
}), IPieceFile
{
    const int WindowBytes = 8 << 20, O_WRONLY = 1;

    DirectTwin? direct;
    long dirtyBytes;

    DirectTwin Direct => direct ??= new DirectTwin(SafeFileHandle, O_WRONLY);

    /// <summary>Starts writing a file back, and drops the pages that are clean. This is advisory, and reports no errors.</summary>
    public static void Evict(SafeHandle file) => _ = Libc.posix_fadvise((int)file.DangerousGetHandle(), 0, 0, Libc.POSIX_FADV_DONTNEED);

    public IEnumerable<PiecePart> WriteSome(DiskPiece piece) => Direct.TransferSmallParts(piece);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (buffer.Length > 0)
        {
            var part = buffer[..Math.Min(DirectTwin.RequestBytes, buffer.Length)];
            var uncached = Direct.For(Position, part);
            RandomAccess.Write(uncached ?? SafeFileHandle, part.Span, Position);
            Position += part.Length;
            dirtyBytes += uncached is null ? part.Length : 0;
            buffer = buffer[part.Length..];
        }
        if (dirtyBytes >= WindowBytes)
        {
            dirtyBytes = 0;
            Evict(SafeFileHandle);
        }
        return ValueTask.CompletedTask;
    }

    /// <summary>Call this after the last write, because the failure of a delayed write is not reported otherwise.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken)
    {
        FileFlush.ToStorage(this);
        return Task.CompletedTask;
    }

    protected override void Dispose(bool disposing)
    {
        direct?.Dispose();
        base.Dispose(disposing);
    }
}
