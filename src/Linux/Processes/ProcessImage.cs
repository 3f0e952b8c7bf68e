using System.Runtime.InteropServices;

namespace OvirtSpm.Linux.Processes;

/// <summary>Replaces the program of this process, which keeps its id, its standard streams and its environment.</summary>
static partial class ProcessImage
{
    /// <summary>Passes on this process's arguments byte for byte, whatever their encoding.</summary>
    /// <returns>Only if the kernel refuses: its reason.</returns>
    public static unsafe string Replace(string program)
    {
        var line = File.ReadAllBytes("/proc/self/cmdline");
        fixed (byte* first = line)
        {
            List<nint> arguments = [];
            for (var at = 0; at < line.Length; at = Array.IndexOf(line, (byte)0, at) + 1)
            {
                arguments.Add((nint)(first + at));
            }
            _ = execv(program, [.. arguments, 0]);
        }
        return Marshal.GetLastPInvokeErrorMessage();
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int execv(string path, nint[] arguments);
}
