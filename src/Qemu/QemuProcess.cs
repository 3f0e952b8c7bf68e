using System.Diagnostics;

namespace OvirtSpm.Qemu;

/// <summary>Starts QEMU's tools so that they do not outlive this process, however it exits.</summary>
/// <remarks>
/// An orphaned tool would keep a file or a partial export open after <c>kill -9</c>. If this process dies before the tool's parent-death
/// signal is set, <see cref="ScratchDirectory.RemoveLeftovers"/> finds the tool later.
/// </remarks>
static class QemuProcess
{
    static readonly ProcessRunner.Parent parent = new("QEMU's tools");

    /// <summary>QEMU allocates a buffer for each NBD request. By default, glibc would unmap it and fault it in again each time.</summary>
    static readonly (string, string?)[] heap = [("MALLOC_MMAP_THRESHOLD_", $"{16 << 20}"), ("MALLOC_TRIM_THRESHOLD_", $"{64 << 20}")];

    /// <param name="directory">
    /// The working directory. The tool opens the sockets there by relative name, so it needs no access to the parent directories.
    /// </param>
    /// <param name="missingMessage">The error message if the program is not installed.</param>
    /// <param name="keepInputOpen">The caller writes to the tool's standard input.</param>
    /// <param name="createsFiles">
    /// The tool creates files for the user, so it keeps this process's privileges. It must be given only raw images.
    /// </param>
    /// <exception cref="Refusal">The program is not installed, or cannot be started.</exception>
    public static Process Start(string program, IEnumerable<string> arguments, string directory, string missingMessage,
        bool keepInputOpen = false, bool createsFiles = false)
    {
        // Check first: setpriv would start anyway, and only its exit code would show that the program is missing.
        var found = Find(program) ?? throw Refusal.Unavailable(missingMessage);
        return parent.StartAsync([.. createsFiles ? [] : ToolUser.Options, "--", found, .. arguments],
            $"a killed spm would leave {program} behind", directory, heap, keepInputOpen: keepInputOpen).GetAwaiter().GetResult();
    }

    public static string? Find(string program) => ProcessRunner.Find(program);
}
