using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Resolves all symbolic links in a path, without opening the file.</summary>
static partial class RealPath
{
    /// <returns>The absolute path; null if it leads nowhere.</returns>
    public static string? Of(string path) => realpath(path, buffer: 0);

    /// <summary>Like <see cref="Of"/>. The trailing slash makes the kernel perform a pending automount.</summary>
    /// <exception cref="Refusal">The path leads to no directory.</exception>
    public static string OfDirectory(string directory) => Of($"{directory}/")
        ?? throw Refusal.Unavailable($"{directory} cannot be opened: {Errno.Text(Marshal.GetLastPInvokeError())}.");

    /// <remarks>Without a buffer, the C library allocates the result, and the marshaller frees it.</remarks>
    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial string? realpath(string path, nint buffer);
}
