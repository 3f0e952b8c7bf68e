using System.Runtime.InteropServices;

namespace OvirtSpm.Tools.Demo;

/// <summary>Mounts and removes the FUSE file systems of a run.</summary>
static partial class Mounts
{
    const int Force = 1, Detach = 2, NoFollow = 8;

    /// <param name="connection">The open <c>/dev/fuse</c>.</param>
    /// <exception cref="Refusal">The kernel refused.</exception>
    public static void AddFuse(string directory, SafeHandle connection)
    {
        if (mount("luns", directory, "fuse", 0, $"fd={connection.DangerousGetHandle()},rootmode=40000,user_id=0,group_id=0") != 0)
        {
            throw Refusal.Unavailable($"FUSE cannot be mounted on {directory}: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    /// <summary>Fails the requests in progress. It has no effect on a path that is not a mount point.</summary>
    public static void Remove(string directory) => _ = umount2(directory, Force | Detach | NoFollow);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int mount(string source, string target, string type, nuint flags, string options);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int umount2(string target, int flags);
}
