using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Processes;

static class RealPath
{
    const int O_PATH = 0x200000;

    /// <summary>Resolves all symbolic links in the path of any kind of file, without opening the file itself.</summary>
    /// <returns>Null if the path leads nowhere.</returns>
    public static string? Of(string path)
    {
        var descriptor = Libc.open(path, O_PATH | Libc.O_CLOEXEC, 0);
        if (descriptor < 0)
        {
            return null;
        }
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        return new FileInfo($"/proc/self/fd/{descriptor}").LinkTarget;
    }
}
