using System.Runtime.InteropServices;

namespace OvirtSpm.Walk.Hosts;

static partial class Libc
{
    public const int Sigint = 2, Sigkill = 9, Sigterm = 15, Sigcont = 18, Sigstop = 19;

    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "read")]
    public static partial nint Read(SafeHandle file, Span<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "write")]
    public static partial nint Write(SafeHandle file, ReadOnlySpan<byte> buffer, nint length);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    public static partial int Fallocate(SafeHandle file, int mode, long offset, long length);

    [LibraryImport("libc", EntryPoint = "mount", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Mount(string source, string target, string type, nuint flags, string options);
}
