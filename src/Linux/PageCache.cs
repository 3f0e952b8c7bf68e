using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux;

/// <summary>Asks the kernel what it has cached of a file, without starting any I/O.</summary>
static unsafe partial class PageCache
{
    /// <remarks>The kernel answers yes for every page of a file that this user neither owns nor may write.</remarks>
    public static bool Holds(SafeFileHandle file, long offsetBytes)
    {
        var pageStart = offsetBytes - offsetBytes % Environment.SystemPageSize;
        var page = Libc.mmap(null, 1, PROT_READ, MAP_SHARED, (int)file.DangerousGetHandle(), pageStart);
        if (page == -1)
        {
            return false;
        }
        var isKnown = mincore(page, 1, out var state) == 0;
        _ = Libc.munmap((void*)page, 1);
        return isKnown && (state & 1) != 0;
    }

    [LibraryImport("libc")]
    private static partial int mincore(nint at, nuint length, out byte state);
}
