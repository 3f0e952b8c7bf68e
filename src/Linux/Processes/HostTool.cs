namespace OvirtSpm.Linux.Processes;

/// <summary>Programs of the host that change its disks. They are brought to their end, whatever becomes of this one.</summary>
static class HostTool
{
    /// <param name="package">Which brings the program, for people.</param>
    /// <returns>What it printed.</returns>
    /// <exception cref="Refusal">It is missing, or says why it did not do it.</exception>
    public static async Task<string> RunAsync(string package, string program, params IEnumerable<string> arguments)
    {
        var (code, output, complaint) = await AskAsync(package, program, arguments);
        return code == 0 ? output : throw Refusal.Conflict($"{program} refused: {complaint.Trim().ReplaceLineEndings(" ")}");
    }

    /// <summary>For whoever judges the exit code itself.</summary>
    public static async Task<(int ExitCode, string Output, string Complaint)> AskAsync(
        string package, string program, params IEnumerable<string> arguments) => await ProcessRunner.Start(
        [ProcessRunner.Find(program, "/usr/sbin", "/sbin") ?? program, .. arguments],
        _ => $"{program} is not installed; install the package {package}.",
        environment:
        [
            // Its output is parsed, and sbin is not on every user's path.
            ("LC_ALL", "C"), ("PATH", $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin"),
            // lvm2 would complain of what this process has open, before it says why it refuses.
            ("LVM_SUPPRESS_FD_WARNINGS", "1"),
        ]).CaptureAsync();
}
