using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

/// <summary>Writes a file atomically, by renaming a temporary file in the same directory.</summary>
static class FileReplacement
{
    /// <summary>Mode 0644.</summary>
    public const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    const int LongestNameBytes = 255;

    /// <param name="replace">If false, an existing file is kept and the call fails.</param>
    /// <exception cref="IOException">
    /// The write failed. The target is unchanged, unless it was to be replaced and only the final flush of its directory failed.
    /// </exception>
    public static void Write(string target, ReadOnlySpan<byte> bytes, UnixFileMode mode, bool replace)
    {
        var (name, suffix) = (Path.GetFileName(target), $".{Guid.NewGuid():n}.part");
        var fits = Encoding.UTF8.GetByteCount(name + suffix) <= LongestNameBytes;
        var written = fits ? target + suffix : target[..^name.Length] + suffix;
        try
        {
            // Set the mode at creation, so that a private file is never readable by others.
            using (var file = new FileStream(written, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = mode }))
            {
                file.Write(bytes);
                // The umask may have cleared some bits.
                TrySetMode(written, mode);
                FileFlush.ToStorage(file);
            }
            Rename(written, target, replace);
        }
        finally
        {
            File.Delete(written);
        }
    }

    /// <summary>Replaces a file that need not survive a power failure, without waiting for its disk.</summary>
    /// <remarks>The temporary file has a fixed name, so that a killed process leaves at most one. Calls must not overlap.</remarks>
    /// <param name="mode">Null leaves the mode to the umask.</param>
    public static void WriteUnflushed(string target, string text, UnixFileMode? mode = null)
    {
        var written = $"{target}.new";
        File.WriteAllText(written, text);
        if (mode is not null)
        {
            File.SetUnixFileMode(written, mode.Value);
        }
        File.Move(written, target, overwrite: true);
    }

    /// <param name="written">The finished temporary file, in the same directory as <paramref name="target"/>.</param>
    /// <inheritdoc cref="Write"/>
    public static void Publish(string written, string target, bool replace)
    {
        // Flush before the rename, so that a power failure cannot leave an incomplete file under the final name.
        using (var bytes = File.OpenHandle(written, FileMode.Open, FileAccess.ReadWrite))
        {
            FileFlush.ToStorage(bytes, target);
        }
        Rename(written, target, replace);
    }

    static void Rename(string written, string target, bool replace)
    {
        File.Move(written, target, replace);
        try
        {
            FlushDirectory(Path.GetDirectoryName(target)!);
        }
        catch (IOException) when (!replace)
        {
            // Callers take a file that exists after a failure for that of another program.
            File.Delete(target);
            throw;
        }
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
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        FileFlush.ToStorage(handle, directory);
    }
}
