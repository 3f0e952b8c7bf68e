using Microsoft.Win32.SafeHandles;
using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Workflows.Imports;

/// <summary>
/// A sparse temporary copy of an image. Appending fails if the file would exceed about twice the disk's size, or fill its file system.
/// </summary>
/// <param name="statedBytes">The disk's size according to the user; 0 to take it from the image.</param>
sealed class SparseFile(string path, string name, long statedBytes) : IDisposable
{
    public const int PieceBytes = 1 << 20;

    const int HoleBytes = 64 << 10;

    /// <summary>The space to leave free in the file system, and the size allowance for a small image's metadata.</summary>
    const long MarginBytes = 256 << 20;

    readonly SafeFileHandle file = File.OpenHandle(path, FileMode.CreateNew, FileAccess.ReadWrite);
    long length;

    public long Length => length;

    public GrowingFile Reader => field ??= new GrowingFile(file);

    public void Append(byte[] piece, int count)
    {
        if (statedBytes == 0)
        {
            var size = StatedSize.Of(piece);
            statedBytes = size is > 0 and < DomainLimits.LargestDiskBytes ? size : DomainLimits.LargestDiskBytes;
        }
        if ((length + count - MarginBytes) / 2 > statedBytes)
        {
            throw Refusal.Conflict($"{name} unpacks to more than twice the disk's stated size, {SizeText.Format(statedBytes)}. "
                + "Nothing was imported. If the image really is that large, specify its size with --size.");
        }
        if (new DriveInfo(path).AvailableFreeSpace < MarginBytes)
        {
            throw Refusal.NoSpace($"{name} does not fit in {Directory.GetParent(path)!.Parent}, where it is unpacked. "
                + "Nothing was imported. Set TMPDIR to a directory with more free space.");
        }
        foreach (var (offset, data) in ZeroRuns.Data(piece.AsMemory(0, count), length, HoleBytes))
        {
            RandomAccess.Write(file, data.Span, offset);
        }
        RandomAccess.SetLength(file, length += count);
        Reader.Grow(length);
    }

    /// <summary>Call this after the last piece. Data whose delayed write has failed would otherwise be read back as zeros.</summary>
    public void Flush()
    {
        try
        {
            FileFlush.ToStorage(file, path);
        }
        catch (IOException failed)
        {
            throw Refusal.Unavailable($"{failed.Message} Nothing was imported. Repair that storage, or set TMPDIR to another directory.");
        }
    }

    public void Dispose() => file.Dispose();
}
