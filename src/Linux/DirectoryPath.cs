using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

static class DirectoryPath
{
    /// <summary>Returns the absolute path with all symbolic links resolved.</summary>
    /// <exception cref="Refusal">The directory cannot be opened.</exception>
    public static string Real(string directory)
    {
        var descriptor = Libc.open(directory, Libc.O_RDONLY | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            throw Refusal.Unavailable($"{directory} cannot be opened: {Errno.Text(Marshal.GetLastPInvokeError())}.");
        }
        try
        {
            return new FileInfo($"/proc/self/fd/{descriptor}").LinkTarget ?? Path.GetFullPath(directory);
        }
        finally
        {
            _ = Libc.close(descriptor);
        }
    }
}
