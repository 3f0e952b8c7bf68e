using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux;

namespace OvirtSpm.Storage.Files.Kernel;

/// <summary>Finds out whether an NFS server punches holes. The request for that is optional even in version 4.2.</summary>
static class HoleProbe
{
    /// <summary>No release stores anything in the last MiB before the journal.</summary>
    const long UnusedOffsetBytes = 15L << 20, LengthBytes = 4096;

    /// <param name="records">The path of the domain's file <c>spm</c>.</param>
    public static bool Succeeds(string records)
    {
        using var file = new SafeFileHandle(Libc.open(records, Libc.O_RDWR | Libc.O_NOFOLLOW | Libc.O_CLOEXEC, 0), ownsHandle: true);
        const int Mode = Libc.FALLOC_FL_PUNCH_HOLE | Libc.FALLOC_FL_KEEP_SIZE;
        return Libc.fallocate((int)file.DangerousGetHandle(), Mode, UnusedOffsetBytes, LengthBytes) == 0;
    }
}
