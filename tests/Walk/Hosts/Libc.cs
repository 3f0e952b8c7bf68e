using System.Runtime.InteropServices;

namespace OvirtSpm.Walk.Hosts;

static partial class Libc
{
    public const int Sigint = 2, Sigkill = 9, Sigterm = 15, Sigcont = 18, Sigstop = 19;

    [LibraryImport("libc", EntryPoint = "kill")]
    public static partial int Kill(int process, int signal);
}
