using System.Runtime.InteropServices;

namespace OvirtSpm.Linux;

/// <summary>Identifies the file system of an open file.</summary>
static unsafe partial class FileSystemType
{
    /// <summary>More than the size of struct statfs on any architecture, in words. Its first field is the type.</summary>
    const int StatusWords = 32;

    /// <returns>The magic number of statfs(2); 0 if it is unknown.</returns>
    public static long Of(int descriptor)
    {
        var status = stackalloc long[StatusWords];
        return fstatfs(descriptor, status) == 0 ? status[0] : 0;
    }

    [LibraryImport("libc")]
    private static partial int fstatfs(int descriptor, long* status);
}
