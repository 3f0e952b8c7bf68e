using System.Diagnostics;

namespace OvirtSpm.Linux.Processes;

/// <summary>Runs host tools that modify disks. They are never canceled, nor killed when this process exits.</summary>
static class HostTool
{
    /// <param name="package">The package that provides the program, for the error message.</param>
    /// <returns>The standard output.</returns>
    /// <exception cref="Refusal">The program is missing or failed.</exception>
    public static Task<string> RunAsync(string package, string program, params IEnumerable<string> arguments) =>
        RunAsync(package, program, arguments, CancellationToken.None);

    /// <param name="stop">Kills the program, which is safe only for one that changes nothing.</param>
    public static async Task<string> RunAsync(string package, string program, IEnumerable<string> arguments, CancellationToken stop)
    {
        var (code, output, complaint) = await Start(package, program, arguments).CaptureAsync(stop);
        return code == 0 ? output : throw Refusal.Conflict($"{program} refused: {complaint.Trim().ReplaceLineEndings(" ")}");
    }

    /// <summary>Leaves the exit code to the caller.</summary>
    public static async Task<(int ExitCode, string Output, string Complaint)> CaptureAsync(
        string package, string program, params IEnumerable<string> arguments) => await Start(package, program, arguments).CaptureAsync();

    static Process Start(string package, string program, IEnumerable<string> arguments) => ProcessRunner.Start(
        [ProcessRunner.Find(program, "/usr/sbin", "/sbin") ?? program, .. arguments],
        _ => $"{program} is not installed; install the package {package}.",
        environment:
        [
            // Use the C locale because the output is parsed, and add sbin, which is not in every user's PATH.
            ("LC_ALL", "C"), ("PATH", $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin"),
            // Otherwise lvm2 prints warnings about leaked file descriptors before the actual error.
            ("LVM_SUPPRESS_FD_WARNINGS", "1"),
        ]);
}
