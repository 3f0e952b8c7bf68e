using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>A file that is seen whole or not at all: written under another name beside its place, then moved there.</summary>
static class FileReplacement
{
    /// <summary>What a file has that everybody may read.</summary>
    public const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    /// <param name="replace">Otherwise a file that came there meanwhile stays.</param>
    /// <exception cref="IOException">It is not there; what was there is.</exception>
    public static void Write(string target, ReadOnlySpan<byte> bytes, UnixFileMode mode, bool replace)
    {
        var written = $"{target}.{Guid.NewGuid():n}.part";
        try
        {
            // Nobody reads a private one meanwhile.
            using (var file = new FileStream(written, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = mode }))
            {
                file.Write(bytes);
            }
            // The umask may have taken something away.
            TrySetMode(written, mode);
            Publish(written, target, replace);
        }
        finally
        {
            File.Delete(written);
        }
    }

    /// <param name="written">Complete, in the same directory as <paramref name="target"/>.</param>
    /// <inheritdoc cref="Write"/>
    public static void Publish(string written, string target, bool replace)
    {
        // Its bytes before its name: after a power cut the name must not stand for a file with holes.
        using (var bytes = File.OpenHandle(written, FileMode.Open, FileAccess.ReadWrite))
        {
            RandomAccess.FlushToDisk(bytes);
        }
        File.Move(written, target, replace);
        FlushDirectory(Path.GetDirectoryName(target)!);
    }

    /// <summary>Some SMB and NFS shares refuse chmod. The server or the mount options then determine the mode.</summary>
    public static bool TrySetMode(string path, UnixFileMode mode)
    {
        try
        {
            File.SetUnixFileMode(path, mode);
            return true;
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    static void FlushDirectory(string directory)
    {
        var descriptor = Native.open(directory, Native.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            throw new IOException($"{directory} cannot be opened: {Marshal.GetLastPInvokeErrorMessage()}.");
        }
        var failed = Native.fsync(descriptor) != 0 ? Marshal.GetLastPInvokeErrorMessage() : null;
        _ = Native.close(descriptor);
        if (failed is not null)
        {
            throw new IOException($"the file was written, but {directory} cannot be flushed: {failed}.");
        }
    }
}
