using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux;

/// <summary>Finds the smallest direct I/O of a file system by trying it: only recent kernels report it.</summary>
static unsafe class DirectSectors
{
    const int Small = 512, Large = 4096;

    /// <returns>4096 on a disk with sectors of that size, otherwise 512.</returns>
    public static int Of(string directory)
    {
        var path = Path.Combine(directory, $".spm-probe-{Guid.NewGuid():n}");
        var memory = NativeMemory.AlignedAlloc(Large, Large);
        try
        {
            File.WriteAllBytes(path, new byte[Large]);
            using var file = new SafeFileHandle(Libc.open(path, Libc.O_RDONLY | Libc.O_DIRECT | Libc.O_CLOEXEC, 0), ownsHandle: true);
            File.Delete(path);
            return file.IsInvalid || Reads(file, new Span<byte>(memory, Small)) || !Reads(file, new Span<byte>(memory, Large))
                ? Small : Large;
        }
        catch (Exception unwritable) when (unwritable is IOException or UnauthorizedAccessException)
        {
            // Creating the domain fails for the same reason, and explains it.
            return Small;
        }
        finally
        {
            NativeMemory.AlignedFree(memory);
        }
    }

    static bool Reads(SafeFileHandle file, Span<byte> buffer)
    {
        try
        {
            return RandomAccess.Read(file, buffer, 0) == buffer.Length;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
